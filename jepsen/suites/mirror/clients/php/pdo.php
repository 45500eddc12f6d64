<?php
// PDO, with statements that are prepared on the server.
require __DIR__ . '/lib.php';

function open(array $options = [], string $more = ''): PDO {
    return new PDO(sprintf('mysql:host=%s;port=%s;dbname=%s%s', getenv('MIRROR_HOST'), getenv('MIRROR_PORT'), getenv('MIRROR_DATABASE'), $more),
        getenv('MIRROR_USER'), getenv('MIRROR_PASSWORD'), $options + [PDO::ATTR_EMULATE_PREPARES => false]);
}

// results are all results of a statement, with the columns of each.
function results(PDOStatement $s): array {
    $all = [];
    do {
        $columns = [];
        for ($i = 0; $i < $s->columnCount(); $i++) $columns[] = $s->getColumnMeta($i);
        $all[] = [$s->rowCount(), $columns, $columns ? $s->fetchAll(PDO::FETCH_NUM) : null];
    } while ($s->nextRowset());
    return $all;
}

function execute(PDO $c, string $sql, array $values = []): array {
    $s = $c->prepare($sql);
    $s->execute($values);
    return results($s);
}

$one = fn(PDO $c, string $sql) => $c->query($sql)->fetchColumn();
if (getenv('MIRROR_PART') === 'pool') {
    pool('open', fn(PDO $c, string $sql) => $c->exec($sql), $one);
    exit;
}
checklist('open', fn(PDO $c, string $sql) => results($c->query($sql)), 'execute');

$c = open();
say('login.greeting', [$c->getAttribute(PDO::ATTR_SERVER_VERSION), $c->getAttribute(PDO::ATTR_CLIENT_VERSION), $c->getAttribute(PDO::ATTR_CONNECTION_STATUS)]);
say('refused.login-password', tried(fn() => new PDO('mysql:host=' . getenv('MIRROR_HOST') . ';port=' . getenv('MIRROR_PORT'), getenv('MIRROR_USER'), 'wrong')));
say('charset.latin1', execute(open(more: ';charset=latin1'), "SELECT @@character_set_client, HEX('ü')"));
say('prepared.emulated', execute(open([PDO::ATTR_EMULATE_PREPARES => true]), 'SELECT ?, v FROM many WHERE id = ?', ["a'b", 4]));
say('found-rows.flag', [open([PDO::MYSQL_ATTR_FOUND_ROWS => true])->exec('UPDATE many SET v = v WHERE id <= 5'), $c->exec('UPDATE many SET v = v WHERE id <= 5')]);

$s = $c->prepare('INSERT INTO notes (note) VALUES (?)');
$ids = [];
foreach (['x1', 'x2'] as $note) {
    $s->execute([$note]);
    $ids[] = $c->lastInsertId();
}
say('prepared.twice', $ids);
if ($c->inTransaction()) $c->commit(); // the server's default may be autocommit=0
$c->beginTransaction();
$c->exec("INSERT INTO notes (note) VALUES ('gone')");
$inside = $c->inTransaction();
$c->rollBack();
say('transactions.calls', [$inside, $c->inTransaction(), $one($c, "SELECT COUNT(*) FROM notes WHERE note = 'gone'")]);
if ($c->inTransaction()) $c->commit();
$c->beginTransaction();
$c->exec('CREATE TABLE implicit (n INT)'); // commits
say('transactions.implicit', $c->inTransaction());

$unbuffered = open([PDO::MYSQL_ATTR_USE_BUFFERED_QUERY => false]);
$sum = 0;
foreach ($unbuffered->query('SELECT a.id FROM many a, many b WHERE b.id <= 50') as [$id]) $sum += $id;
say('rows.streamed', $sum);
$open = $unbuffered->query('SELECT id FROM many');
say('refused.out-of-sync', tried(fn() => $unbuffered->query('SELECT 1')));
say('end');
