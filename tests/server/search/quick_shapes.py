#!/usr/bin/python3
"""GEOSHAPE fields: the four relations in the plane and on the sphere, and invalid shapes."""
import json
import math
import os
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
from searching import count, info, keys, play, refused  # noqa: E402


def polygon(*rings):
    return "POLYGON(%s)" % ",".join("(%s)" % ",".join("%r %r" % p for p in ring) for ring in rings)


def box(west, south, east, north):
    return [(west, south), (east, south), (east, north), (west, north), (west, south)]


def circle(radius, points):
    return [(radius * math.cos(math.tau * i / points), radius * math.sin(math.tau * i / points))
            for i in range(points)]


def find(c, relation, shape, more=""):
    query = "@g:[%s $s] %s" % (relation, more)
    return set(keys(c, "i", query, "PARAMS", 2, "s", shape, "DIALECT", 2))


def store(c, **shapes):
    c.pipeline([["HSET", key, "g", shape] for key, shape in shapes.items()])


def random_boxes(c):
    """On a small grid, where many borders touch. Overwrites make segments merge."""
    def draw():
        (west, east), (south, north) = (sorted(rng.sample(range(9), 2)) for _ in range(2))
        return west, south, east, north

    def covers(a, b):
        return a[0] <= b[0] and a[1] <= b[1] and a[2] >= b[2] and a[3] >= b[3]

    def meets(a, b):
        return covers(a, b[2:] + b[:2])

    rng, boxes = seeds.generator(), {}
    relations = {"CONTAINS": covers, "WITHIN": lambda a, b: covers(b, a), "INTERSECTS": meets,
                 "DISJOINT": lambda a, b: not meets(a, b)}
    play(c, "FT.CREATE i SCHEMA g GEOSHAPE FLAT flat TAG", "HSET shapeless flat x")
    for _ in range(25):
        new, asked = {"k%d" % rng.randrange(150): draw() for _ in range(10)}, draw()
        boxes.update(new)
        store(c, **{key: polygon(box(*b)) for key, b in new.items()})
        for name, holds in relations.items():
            assert find(c, name, polygon(box(*asked))) == {
                key for key, b in boxes.items() if holds(b, asked)}, (name, asked)


def points_and_holes(c):
    ring = polygon(circle(10, 3000), box(-1, -1, 1, 1))
    play(c, "FT.CREATE i ON JSON SCHEMA $.g AS g GEOSHAPE FLAT INDEXMISSING $.t AS t TAG",
         "JSON.SET missing $ {}")
    for key, shape in {"ring": ring, "hole": "POINT(0 0)", "border": " point ( 1 0 ) ",
                       "inside": "POINT(5 5)", "corner": "POINT(9 9)",
                       "two": ["POINT(5 5)"] * 2}.items():
        c.command("JSON.SET", key, "$", json.dumps({"g": shape, "t": key}))
    assert find(c, "WITHIN", ring) == {"ring", "inside"}
    assert find(c, "DISJOINT", ring) == {"hole", "corner"}
    assert find(c, "INTERSECTS", ring, "@t:{hole|border}") == {"border"}
    assert find(c, "CONTAINS", "POINT(5 5)", "| ismissing(@g)") == {"ring", "missing"}
    assert find(c, "INTERSECTS", "POINT(0 0)") == {"hole"}
    query = "'@g:[within $s]' PARAMS 2 s 'POINT(1 2)' DIALECT 2"
    assert play(c, "FT.EXPLAIN i " + query) == b"GEOSHAPE{2 POINT(1 2)}\n"
    assert "GEO-SHAPE" in str(play(c, "FT.PROFILE i SEARCH QUERY " + query))
    assert info(c, "i")["attributes"][0][5:8] == ["GEOSHAPE", "coord_system", "FLAT"]


def sphere(c):
    play(c, "FT.CREATE i SCHEMA g GEOSHAPE")
    store(c, north=polygon(box(-45, 45, 45, 70)), south=polygon(box(-45, 0, 45, 45)),
          pacific=polygon(box(170, -10, -170, 10), box(-175, -1, -174, 1)),
          island=polygon(box(-172.1, -1, -170, 1)), wedge="POLYGON((100 80,120 80,0 90))",
          cap="POLYGON((-180 -70,-60 -70,60 -70,180 -70,180 -90,-180 -90))")
    for longitude in 0, 13.7, -41:  # the common edge bends towards the pole
        edge = math.degrees(math.atan(math.sqrt(2) * math.cos(math.radians(longitude))))
        assert find(c, "CONTAINS", "POINT(%r %r)" % (longitude, edge + 0.002)) == {"north"}
        assert find(c, "CONTAINS", "POINT(%r %r)" % (longitude, edge - 0.002)) == {"south"}
    for point, right in (("175 0", "pacific"), ("-180 0", "pacific"), ("180 0", "pacific"),
                         ("-174.5 0", ""), ("100 0", ""), ("110 89", "wedge"), ("90 89", ""),
                         ("10 -85", "cap")):
        assert find(c, "CONTAINS", "POINT(%s)" % point) == set(right.split()), point
    assert find(c, "WITHIN", "POLYGON((7 90,120 80,100 80))") == {"wedge"}
    assert find(c, "WITHIN", polygon(box(-170, -10, 170, 10))) == {"pacific", "island"}
    assert find(c, "WITHIN", polygon(box(-45, 0, 45, 70))) == {"north", "south"}


def many_points(c):
    """Straight sides cost little in any direction. On a sphere, the wave needs added points."""
    play(c, "FT.CREATE i SCHEMA g GEOSHAPE FLAT s GEOSHAPE")
    side = [(i, -3000) for i in range(-3000, 3000)]
    half = side + [(-y, x) for x, y in side]
    square = half + [(-x, -y) for x, y in half]
    store(c, square=polygon(square), turned=polygon([(x + y, x - y) for x, y in square]))
    wave = [(i / 300, 60 + i % 20 / 20) for i in range(0, 30000, 3)]
    c.command("HSET", "wave", "s", polygon(wave + [(100, 10), (0, 10)]))
    assert count(c, "i") == 3, info(c, "i")
    assert find(c, "CONTAINS", polygon(box(0, 0, 1, 1))) == {"square", "turned"}


def points_in_polygons(c):
    """Our own test of a query's point agrees with that of GEOS for a document's point."""
    play(c, "FT.CREATE i SCHEMA g GEOSHAPE FLAT")
    ring = [(0, 0), (3, 1), (8, 0), (8, 4), (6, 4), (8, 8), (4, 6), (2, 8), (0, 8), (1, 4)]
    points = {"POINT(%d %d)" % (x, y) for x in range(9) for y in range(9)}
    for outer in ring, ring[::-1]:
        shape = polygon(outer, box(3, 2, 5, 4))
        store(c, shape=shape, **{point: point for point in points})
        for relation, inverse in ("CONTAINS", "WITHIN"), ("INTERSECTS", "INTERSECTS"):
            found = {point for point in points if "shape" in find(c, relation, point)}
            assert found and found == find(c, inverse, shape) - {"shape"}


def bad_shapes(c):
    """Each is an error in a query, and keeps its key out of the index."""
    zigzag = [(i % 2 + i / 1e4, i % 2) for i in range(3001)] + [(0.1, -1)]
    play(c, "FT.CREATE i SCHEMA f GEOSHAPE FLAT s GEOSHAPE SPHERICAL n NUMERIC")
    for field, shape, words in (
            ("f", "", "POINT or POLYGON"), ("f", "LINESTRING(0 0,1 1)", "POINT or POLYGON"),
            ("f", "POINT(1)", "number"), ("f", "POINT(nan 1)", "number"),
            ("f", "POINT(1e200 1)", "number"), ("f", "POINT(1 2 3)", "')' at offset 10"),
            ("f", "POINT(1 2)\0", "the end"), ("f", "POLYGON" + "(" * 9999, "number"),
            ("f", "POLYGON((0 0,1 1,0 0))", "too few"),
            ("f", "POLYGON((0 0,1 1,1 0,0 1))", "Self-intersection"),
            ("f", polygon(box(0, 0, 1, 1), box(2, 2, 3, 3)), "outside"),
            ("f", polygon(*[box(0, 0, 1, 1)] * 257), "256 rings"),
            ("f", polygon(box(0, 0, 1, 1) * 16384), "65536 points"),
            ("f", polygon(zigzag), "simplify"), ("s", "POINT(0 91)", "FLAT"),
            ("s", polygon(box(-90, 1, 90, 2)), "180 degrees"),
            ("s", "POLYGON((0 80,120 80,-120 80))", "pole is not supported")):
        reply = c.command("FT.SEARCH", "i", "@%s:[WITHIN $s]" % field, "PARAMS", 2, "s", shape,
                          "DIALECT", 2, "TIMEOUT", 0)
        assert isinstance(reply, harness.Error) and words in reply.text, (shape[:80], reply)
        c.pipeline([["DEL", "k"], ["HSET", "k", field, shape]])
        assert count(c, "i") == 0, shape[:80]
    assert "PARAMS" in refused(c, "FT.SEARCH i '@f:[WITHIN s]' DIALECT 2")
    assert "GEOSHAPE" in refused(c, "FT.SEARCH i '@n:[WITHIN $s]' PARAMS 2 s x DIALECT 2")


def main():
    with harness.Kvstash() as server, server.connect() as c:
        for case in (random_boxes, points_and_holes, sphere, many_points, points_in_polygons,
                     bad_shapes):
            harness.case(case, c)
            play(c, "FLUSHALL")


harness.run(main)
