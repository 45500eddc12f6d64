<?php
// Runs processes that each serve requests of a drawn kind, and report them as orms_test.go reads them.
function clerks(int $count, array $kinds, callable $serve): void
{
    for ($name = 0; $name < $count; $name++) {
        if (pcntl_fork() !== 0) {
            continue;
        }
        for ($n = 0; !file_exists(getenv('STORE_STOP')); $n++, clearstatcache()) {
            if (!file_exists(getenv('STORE_OPEN'))) {
                usleep(100000);
                continue;
            }
            $kind = $kinds[random_int(0, count($kinds) - 1)];
            $start = microtime(true);
            try {
                $result = $serve($kind, "$name.$n");
            } catch (RuntimeException $error) {
                $result = '0 ' . strtr($error->getMessage(), "\n", ' ');
                unset($error); // its trace keeps the connection open
            }
            printf("%s %s %.0f %.0f %s\n", $kind, "$name.$n", $start * 1000, microtime(true) * 1000, $result);
        }
        exit(0);
    }
    $failed = false;
    while (pcntl_wait($status) > 0) {
        $failed = $failed || $status !== 0;
    }
    exit((int) $failed);
}
