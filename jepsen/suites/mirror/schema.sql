-- What every client finds in its database before each of its runs. The file of the server's flavour adds the rest.
SET NAMES utf8mb4;
SET time_zone = '+00:00';

CREATE TABLE kinds (
	id INT PRIMARY KEY,
	tiny TINYINT, flag BOOL, small SMALLINT UNSIGNED, medium MEDIUMINT, plain INT(8) UNSIGNED ZEROFILL, big BIGINT, bigger BIGINT UNSIGNED,
	exact DECIMAL(30,10), short FLOAT, wide DOUBLE, one_bit BIT(1), bits BIT(10),
	day DATE, moment DATETIME(6), stamp TIMESTAMP(3) NULL, span TIME(2), jahr YEAR,
	fixed CHAR(5) CHARACTER SET latin1, words VARCHAR(100) CHARACTER SET utf8mb4, story MEDIUMTEXT CHARACTER SET utf8mb4,
	raw BINARY(4), bytes VARBINARY(100), lump LONGBLOB,
	choice ENUM('yes', 'no', 'später'), choices SET('a', 'b', 'c')
);
INSERT INTO kinds VALUES
	(1, -128, TRUE, 65535, -8388608, 42, -9223372036854775808, 18446744073709551615,
		-12345678901234567890.0123456789, 1.5, 2.2250738585072014e-308, b'1', b'1000000001',
		'9999-12-31', '2024-02-29 23:59:59.999999', '2037-12-31 23:59:59.123', '-838:59:59.00', 2155,
		'Müll', 'naïve Ελλάδα 日本 🦆', REPEAT('ä', 300), x'00ff00ff', x'000102fffe', x'0027225c0a0d1a', 'später', 'a,c'),
	(2, 0, FALSE, 0, 0, 0, 0, 0, 0, 0, 0, b'0', b'0', '1000-01-01', '1000-01-01 00:00:00', '1970-01-01 00:00:01', '00:00:00', 1901,
		'', '', '', '', '', '', 'no', ''),
	(3, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);

CREATE TABLE many (id INT PRIMARY KEY, v INT NOT NULL, KEY (v));
INSERT INTO many WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 9)
	SELECT 1 + a.n + 10 * b.n + 100 * c.n, (1 + a.n) % 10 FROM s a, s b, s c;

CREATE TABLE notes (id INT AUTO_INCREMENT PRIMARY KEY, note VARCHAR(100) CHARACTER SET utf8mb4, size TINYINT, UNIQUE (note));
CREATE TABLE replies (id INT AUTO_INCREMENT PRIMARY KEY, note INT NOT NULL, FOREIGN KEY (note) REFERENCES notes (id));
CREATE TABLE lumps (id INT PRIMARY KEY, lump LONGBLOB);
CREATE TABLE audit (what VARCHAR(100));
-- A client cancels a statement only once it is listed here. The server itself misses an earlier KILL QUERY at times, or answers it differently.
CREATE VIEW sleepers AS SELECT ID FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep' AND DB = DATABASE();
CREATE VIEW tens AS SELECT id FROM many WHERE v = 0;

-- For the planned switches: confirmed writes, and a permanent table that a temporary one hides.
CREATE TABLE journal (worker INT, n INT, PRIMARY KEY (worker, n));
CREATE TABLE basket (n INT);

DELIMITER //
CREATE PROCEDURE answers(IN n INT, OUT total INT)
BEGIN
	SELECT id FROM many WHERE id <= n ORDER BY id;
	SELECT 'second' AS name, n AS n;
	SELECT COUNT(*) INTO total FROM many;
END//
CREATE PROCEDURE complains() SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 30001, MESSAGE_TEXT = 'Zu spät'//
CREATE PROCEDURE breaks() BEGIN SELECT 1 AS one; SELECT * FROM missing; END//
CREATE PROCEDURE fills() CREATE TEMPORARY TABLE basket (n INT)//
CREATE FUNCTION twice(n INT) RETURNS INT DETERMINISTIC RETURN 2 * n//
DELIMITER ;
