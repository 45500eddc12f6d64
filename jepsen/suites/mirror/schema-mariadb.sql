-- The types that a client knows only by MariaDB's extended metadata.
CREATE TABLE extended (id INT PRIMARY KEY, doc JSON, ident UUID, addr INET6, place POINT);
INSERT INTO extended VALUES (1, '{"a": [1, null, "ü"]}', '123e4567-e89b-12d3-a456-426614174000', '2001:db8::1', POINT(1, 2)), (2, NULL, NULL, NULL, NULL);

CREATE SEQUENCE numbers;
