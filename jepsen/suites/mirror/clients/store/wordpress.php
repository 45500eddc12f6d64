<?php
// WordPress for orms_test.go: it installs itself from the directory in the argument, and then posts, comments and lists.
require __DIR__ . '/clerks.php';

$installer = pcntl_fork();
if ($installer !== 0 && (pcntl_wait($status) < 0 || $status !== 0)) {
    exit(1);
}
define('WP_INSTALLING', $installer === 0);
define('ABSPATH', $argv[1] . '/');
define('DB_HOST', getenv('STORE_HOST') . ':' . getenv('STORE_PORT'));
define('DB_NAME', getenv('STORE_DATABASE'));
define('DB_USER', getenv('STORE_USER'));
define('DB_PASSWORD', getenv('STORE_PASSWORD'));
define('DB_CHARSET', 'utf8mb4');
define('DISABLE_WP_CRON', true);
define('WP_SITEURL', 'http://store.invalid');
$_SERVER['HTTP_HOST'] = 'store.invalid';
$table_prefix = 'wp_';

require ABSPATH . 'wp-includes/plugin.php';
add_filter('pre_http_request', fn () => new WP_Error('test', 'The test sends no requests.'));
add_filter('pre_wp_mail', fn () => true);
require ABSPATH . 'wp-settings.php';

if (WP_INSTALLING) {
    require ABSPATH . 'wp-admin/includes/upgrade.php';
    wp_install('Store', 'owner', 'owner@store.invalid', false);
    exit(0);
}

$wpdb->close();
add_filter('query', function ($sql) {
    usleep(15000);
    return $sql;
});
clerks(4, ['post', 'comment', 'browse', 'browse'], function ($kind, $tag) {
    global $wpdb, $EZSQL_ERROR;
    $EZSQL_ERROR = [];
    wp_cache_flush();
    if (!$wpdb->db_connect(false)) {
        throw new RuntimeException('cannot connect');
    }
    $made = match ($kind) {
        'post' => wp_insert_post(['post_status' => 'publish', 'post_excerpt' => 'store', 'post_title' => $tag]),
        'comment' => wp_insert_comment(['comment_agent' => 'store', 'comment_post_ID' => 1, 'comment_content' => $tag]),
        'browse' => (new WP_Query('posts_per_page=5'))->found_posts,
    };
    $wpdb->close();
    $id = $kind === 'browse' ? 0 : (int) $made; // WordPress has no transactions, so a failed request may have made its row
    return "$id " . ($EZSQL_ERROR[0]['error_str'] ?? ($made ? '' : 'no result'));
});
