-- Inserts the rows of invoices_before that invoices lacks, checks them, and drops invoices_before.
-- Adapt both names and the key id in a copy. Run it without --force: see backup/pitr.md in zero's manual.
SET group_concat_max_len = 1000000, sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO';
SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ;
BEGIN;
-- List the columns, because * omits the invisible ones.
SELECT GROUP_CONCAT(IF(formula = '', c, NULL)),
       GROUP_CONCAT('l.', c, ' <=> b.', c, ' AND CAST(l.', c, ' AS BINARY) <=> CAST(b.', c, ' AS BINARY)' SEPARATOR ' AND ')
  INTO @columns, @equal
  FROM (SELECT CONCAT('`', REPLACE(column_name, '`', '``'), '`') AS c, IFNULL(generation_expression, '') AS formula
          FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'invoices_before') AS list
 WHERE formula NOT IN ('ROW START', 'ROW END');
SET @unequal = CONCAT(' FROM invoices_before b WHERE NOT EXISTS (SELECT 1 FROM invoices l WHERE l.id = b.id AND ', @equal, ')');
SET @count = CONCAT('SELECT COUNT(*) INTO @left', @unequal), @show = CONCAT('SELECT id AS differs', @unequal, ' LIMIT 100');
SET @insert = CONCAT('INSERT INTO invoices (', @columns, ') SELECT ', @columns,
                     ' FROM invoices_before WHERE id NOT IN (SELECT id FROM invoices)');
PREPARE count_unequal FROM @count; PREPARE show_unequal FROM @show; PREPARE insert_missing FROM @insert;
EXECUTE count_unequal;
EXECUTE insert_missing;
SET @expected = @left - ROW_COUNT();
EXECUTE count_unequal;
SET sql_warnings = IF(@left = @expected, 'OFF', 'not committed: the inserted rows differ from the copy');
EXECUTE show_unequal;
COMMIT;
SET sql_warnings = IF(@left = 0, 'OFF', 'committed, but the copy stays: the listed rows differ');
DROP TABLE invoices_before;
