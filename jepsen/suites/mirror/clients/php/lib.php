<?php
// What the scripts for PHP have in common: how an answer is written down, the checklist, and the loop that writes while the primary moves.

// say prints one answer. Bytes that are no UTF-8 are written in hexadecimal.
function say(string $check, mixed $value = null): void {
    $plain = function (mixed $v) use (&$plain): mixed {
        if (is_array($v)) return array_map($plain, $v);
        if (is_object($v)) return array_map($plain, get_object_vars($v));
        return is_string($v) && !mb_ok($v) ? ['bytes' => bin2hex($v)] : $v;
    };
    echo json_encode(['check' => $check, 'value' => $plain($value)], JSON_THROW_ON_ERROR | JSON_PRESERVE_ZERO_FRACTION), "\n";
}

function mb_ok(string $text): bool {
    return preg_match('//u', $text) === 1;
}

// tried returns what the function returns, or its error as an answer.
function tried(callable $fn): mixed {
    try {
        return $fn();
    } catch (mysqli_sql_exception $e) {
        return ['error' => [$e->getCode(), $e->getSqlState(), $e->getMessage()]];
    } catch (PDOException $e) {
        return ['error' => [$e->errorInfo ?? $e->getCode(), $e->getMessage()]];
    }
}

// checklist answers the checks that are plain SQL. open() makes a connection; query and execute return what there is to compare.
function checklist(callable $open, callable $query, callable $execute): void {
    foreach (json_decode(file_get_contents(getenv('MIRROR_CHECKLIST')), true, flags: JSON_THROW_ON_ERROR) as $entry) {
        $c = $open();
        $answers = [];
        foreach ($entry['text'] ?? [] as $sql) $answers[] = tried(fn() => $query($c, $sql));
        foreach ($entry['prepared'] ?? [] as $one) {
            [$sql, $values] = (array)$one + [1 => []];
            $answers[] = tried(fn() => $execute($c, $sql, $values));
        }
        say($entry['name'], $answers);
    }
}

// pool writes through several connections in turn until the file "stop" is there. execute throws when something fails; value is one value.
function pool(callable $open, callable $execute, callable $value): void {
    $sessions = [$open(), $open(), $open()];
    foreach ($sessions as $c) $execute($c, "SET @mark = 'kept', time_zone = '+03:00'");
    $hidden = $open(); // its temporary table hides a permanent one
    $execute($hidden, 'CALL fills()');
    $execute($hidden, 'INSERT INTO basket VALUES (1)');
    $acked = 0;
    $error = tried(function () use ($sessions, $execute, $value, &$acked) {
        for ($n = 0; !file_exists(getenv('MIRROR_DIR') . '/stop'); $n++) {
            foreach ($sessions as $worker => $c) {
                $execute($c, 'BEGIN');
                $execute($c, "INSERT INTO journal VALUES ($worker, $n)");
                $seen = $value($c, "SELECT CONCAT_WS(' ', @mark, @@time_zone, COUNT(*)) FROM journal WHERE worker = $worker AND n = $n");
                if ($seen !== 'kept +03:00 1') return ['error' => "the session has $seen"];
                $execute($c, 'COMMIT');
                $acked++;
            }
        }
    });
    say('basket', tried(fn() => [$execute($hidden, 'INSERT INTO basket VALUES (2)'), 'written'][1]));
    say('acked', $acked);
    say('errors', $error === null ? [] : [$error]);
    say('end');
}
