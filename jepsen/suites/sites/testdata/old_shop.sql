-- A schema that has grown under lax settings, for either flavour. The database shop and the account app exist.
USE shop;
SET NAMES utf8mb4, sql_mode = 'ALLOW_INVALID_DATES', innodb_strict_mode = 0;
/*!80400 SET restrict_fk_on_non_standard_key = 0 */;

CREATE TABLE member (id INT AUTO_INCREMENT PRIMARY KEY, surname VARCHAR(30) NOT NULL, joined DATE NOT NULL DEFAULT '0000-00-00',
  grade ENUM('gold', 'grün') NOT NULL, score FLOAT, KEY (surname)) CHARSET latin1 ROW_FORMAT=COMPACT;
INSERT INTO member (surname, joined, grade, score) VALUES ('Åberg', '2011-04-31', 'none', 0.33333334), ('Núñez', 0, 'grün', 1e-30);
CREATE TABLE badge (id INT PRIMARY KEY, surname VARCHAR(30), FOREIGN KEY (surname) REFERENCES member (surname)) CHARSET latin1;
CREATE TABLE visit (at DATETIME, page TEXT);
INSERT INTO visit VALUES ('2013-10-27 02:15:00', '/'), ('2013-10-27 02:15:00', '/');
CREATE TABLE article (id INT PRIMARY KEY, body TEXT, FULLTEXT (body)) ENGINE=MyISAM ROW_FORMAT=FIXED;
INSERT INTO article VALUES (1, 'winter tyres'), (2, 'summer tyres');
CREATE TABLE session (id INT PRIMARY KEY) ENGINE=MEMORY;

CREATE TABLE scratch (i INT);
CREATE VIEW old_report AS SELECT i FROM scratch;
CREATE VIEW older_report AS SELECT i + 1 AS i FROM scratch;
DROP TABLE scratch;

CREATE USER intern;
CREATE DEFINER = intern PROCEDURE by_intern() SELECT 1;
DROP USER intern;
CREATE DEFINER = app TRIGGER noted AFTER INSERT ON member FOR EACH ROW INSERT INTO visit VALUES (NULL, 'joined');
CREATE DEFINER = app VIEW members AS SELECT id, surname FROM member;
CREATE DEFINER = app EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM visit;
