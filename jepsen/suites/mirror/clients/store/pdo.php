<?php
// The store of orms_test.go in PDO. Each request connects, and prepares its statements on the server.
require __DIR__ . '/clerks.php';

class Store extends PDO
{
    private const THINK = 40000;

    private function rows(string $sql, array $values = []): array
    {
        $statement = $this->prepare($sql);
        $statement->execute($values);
        return $statement->fetchAll(PDO::FETCH_OBJ);
    }

    public function sample(string $tag, int $total = 0): int
    {
        $this->rows('INSERT INTO sales SET tag = ?, total = ?, created_at = NOW()', [$tag, $total]);
        return (int) $this->lastInsertId();
    }

    public function browse(): int
    {
        $newest = $this->rows('SELECT * FROM sales ORDER BY id DESC LIMIT 10');
        usleep(self::THINK);
        $this->rows('SELECT * FROM parcels WHERE sale_id = ?', [$newest[0]->id ?? 0]);
        usleep(self::THINK);
        return 0;
    }

    public function checkout(string $tag): int
    {
        $this->beginTransaction();
        $article = $this->rows('SELECT * FROM articles WHERE id = ?', [random_int(1, 50)])[0];
        usleep(self::THINK);
        $buyer = $this->rows('SELECT * FROM buyers WHERE id = ? FOR UPDATE', [random_int(1, 200)])[0];
        $this->rows('UPDATE buyers SET paid = ? WHERE id = ?', [$buyer->paid + 1, $buyer->id]);
        usleep(self::THINK);
        $sale = $this->sample($tag, 1);
        $this->rows('INSERT INTO parcels (tag, sale_id) VALUES (?, ?), (?, ?)', [$tag, $sale, $tag, $sale]);
        usleep(self::THINK);
        $this->rows('UPDATE articles SET shipped = shipped + 1 WHERE id = ?', [$article->id]);
        usleep(self::THINK);
        $this->commit();
        return $sale;
    }
}

$dsn = sprintf('mysql:host=%s;port=%s;dbname=%s', getenv('STORE_HOST'), getenv('STORE_PORT'), getenv('STORE_DATABASE'));
clerks(6, ['checkout', 'browse', 'sample'], fn ($kind, $tag) =>
    (new Store($dsn, getenv('STORE_USER'), getenv('STORE_PASSWORD'), [PDO::ATTR_EMULATE_PREPARES => false]))->$kind($tag));
