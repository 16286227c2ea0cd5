<?php
// Sets KEY to 1, 2, 3 ... at the primary that sentinels name: phpredis.php KEY SENTINEL-PORT ...
$key = $argv[1];
$ports = array_slice($argv, 2);

// phpredis asks sentinels, and leaves it to its user to connect.
function connect_to_primary(array $ports): Redis
{
    foreach ($ports as $port) {
        try {
            $at = (new RedisSentinel('127.0.0.1', (int) $port, 1))->getMasterAddrByName('m');
            if ($at) {
                $redis = new Redis();
                $redis->connect($at[0], (int) $at[1], 1, null, 0, 1);
                return $redis;
            }
        } catch (RedisException $e) {
        }
    }
    throw new RedisException('no sentinel names a leader that answers');
}

$redis = null;
for ($n = 1;; $n++) {
    try {
        $redis = $redis ?? connect_to_primary($ports);
        if (!$redis->set($key, $n)) {
            $redis = null;
        }
    } catch (RedisException $e) {
        $redis = null;
    }
    usleep(10000);
}
