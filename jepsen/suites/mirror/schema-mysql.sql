-- MySQL has JSON and geometry as types of the protocol.
CREATE TABLE extended (id INT PRIMARY KEY, doc JSON, ident BINARY(16), place POINT);
INSERT INTO extended VALUES (1, '{"a": [1, null, "ü"]}', UUID_TO_BIN('123e4567-e89b-12d3-a456-426614174000'), POINT(1, 2)), (2, NULL, NULL, NULL);
