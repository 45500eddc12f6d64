package hosts

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// servesWithin bounds the time from a power cut to the first request that began after it, and has written.
const servesWithin = 5 * time.Second

// TestWordPress adopts the server of a running site, which changes only the host in DB_HOST.
func TestWordPress(t *testing.T)      { playWordPress(t, false) }
func TestMySQLWordPress(t *testing.T) { playWordPress(t, true) }

// installWordPress adds a page that stores a post, as a visitor's form would.
const installWordPress = `tar -C / --keep-directory-symlink -xf ` + sharedMount + `/wordpress.tar
printf '%s\n' zend_extension=opcache extension={mysqlnd,mysqli,ctype} >$(echo /etc/php/*/apache2)/php.ini
cat >/etc/apache2/apache2.conf <<'END'
Include mods-available/mpm_prefork.load
Include mods-available/authz_core.load
Include mods-available/php*.load
SetHandler application/x-httpd-php
ServerName ops
Listen 80
User www-data
Group www-data
StartServers 30
MaxSpareServers 30
DocumentRoot /var/www/html
PidFile ${APACHE_PID_FILE}
ErrorLog syslog
END
cat >/etc/wordpress/config-default.php <<'END'
<?php
define('DB_NAME', 'blog');
define('DB_USER', 'blog');
define('DB_PASSWORD', 'never-told-to-zero');
define('DB_HOST', '10.0.0.21');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
END
cat >/var/www/html/install.php <<'END'
<?php
define('WP_INSTALLING', true);
define('WP_SITEURL', 'http://10.0.0.31');
function wp_new_blog_notification() {}
require '/usr/share/wordpress/wp-load.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';
wp_install('Blog', 'admin', 'admin@blog.invalid', false);
echo is_blog_installed() ? 'done' : $wpdb->last_error;
END
cat >/var/www/html/post.php <<'END'
<?php
require '/usr/share/wordpress/wp-load.php';
echo wp_insert_post(['post_title' => $_GET['title'], 'post_status' => 'publish']) && empty($EZSQL_ERROR) ? 'done' : json_encode($EZSQL_ERROR);
END
systemctl restart apache2`

// blog is WordPress on the host ops.
type blog struct {
	titles atomic.Int64
	stored sync.Map // the titles that were acknowledged
}

func (*blog) get(ctx context.Context, page string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://10.0.0.31/"+page, nil)
	if err != nil {
		return err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && string(body) != "done" {
		err = fmt.Errorf("%s: %q", response.Status, body[max(len(body)-400, 0):])
	}
	return err
}

func (b *blog) post(ctx context.Context) error {
	title := fmt.Sprint("post", b.titles.Add(1))
	err := b.get(ctx, "post.php?title="+title)
	if err == nil {
		b.stored.Store(title, true)
	}
	return err
}

func playWordPress(t *testing.T, mysql bool) {
	onlyLong(t)
	i := &installer{operator: newBareSite(t, mysql, "db1", "db2", "db3", "ops")}
	y, b := &year{operator: i.operator, hosts: threeServers}, new(blog)
	files, err := os.ReadFile(made(t, "wordpress", "_wordpress", "files.tar"))
	i.must(err)
	i.must(os.WriteFile(i.lab.path(sharedMount, "wordpress.tar"), files, 0o644))
	i.on("ops", installWordPress)
	i.installPackages(threeServers...)
	y.onEach(threeServers, "apt-get install --yes keepalived")
	i.run("db1", `printf '[mysqld]\nbind-address=0.0.0.0\nmax_connections=400\ninnodb_buffer_pool_size=256M\ndefault_time_zone=+02:00\n' >/etc/mysql/mariadb.conf.d/tuned.cnf
		systemctl restart mariadb`)
	account, forOneHost := "blog@'10.0.0.31'", " --client-address"
	if mysql { // an account for one host needs a proxy on that host there
		account, forOneHost = "blog@'%'", ""
	}
	i.sql("db1", "CREATE DATABASE blog; CREATE USER "+account+" IDENTIFIED BY 'never-told-to-zero'; GRANT ALL ON blog.* TO "+account)
	i.must(b.get(i.ctx, "install.php"))
	i.must(b.post(i.ctx))

	i.Log(printedToken.ReplaceAllString(i.run("db1", "zeroctl setup --group orders --restart-primary --yes --service-address "+serviceIP+forOneHost), "TOKEN"))
	unharmed := func(what string, event func()) {
		saw, report := y.visited(500*time.Millisecond, b.post, event), t.Logf
		if len(saw.failures) > 0 {
			report = t.Errorf
		}
		report("%s: %s", what, saw)
	}
	unharmed("two hosts join", func() { y.onEach(threeServers[1:], i.spell(joinFirst)) })
	i.run("db1", "zeroctl setup --yes")
	i.on("ops", "sed -i 's/10.0.0.21/"+serviceIP+"/' /etc/wordpress/config-default.php; systemctl restart apache2")
	i.must(b.post(i.ctx))
	unharmed("failover is armed", func() {
		i.run("db1", "zeroctl setup --arm --yes")
		y.green()
	})
	for _, host := range threeServers {
		before := y.holder()
		unharmed("a reboot of "+host+", with the address on "+before, func() {
			y.must(y.lab.Reboot(y.ctx, host))
			y.settled()
		})
		if after := y.holder(); (after != before) != (before == host) {
			t.Errorf("after the reboot of %s the address is on %s", host, after)
		}
	}
	y.holderLosesPower(b)

	primary := y.primary()
	i.answers(primary, "SELECT @@max_connections, @@innodb_buffer_pool_size >> 20, @@time_zone", "400\t256\t+02:00")
	titles := strings.Fields(i.sql(primary, "SELECT post_title FROM blog.wp_posts GROUP BY 1 HAVING COUNT(*) = 1"))
	for title := range b.stored.Range {
		if !slices.Contains(titles, title.(string)) {
			t.Errorf("%s is lost or doubled", title)
		}
	}
}

// holderLosesPower first makes the address's host the primary and the keepers' leader.
func (y *year) holderLosesPower(b *blog) {
	holder := y.holder()
	y.desk = y.other(holder)
	if y.primary() != holder {
		y.switchTo(holder)
	}
	y.on(y.at(), "zeroctl status >status || true; grep -E '^leader +"+holder+" ' status || zeroctl leader transfer --to "+holder)
	y.green()
	var cut, off time.Time
	saw := y.visited(250*time.Millisecond, b.post, func() {
		y.lose(func(primary string) {
			cut = time.Now()
			y.must(y.lab.CutPower(primary))
			off = time.Now()
		})
	})
	first := saw.served[slices.IndexFunc(saw.served, func(span [2]time.Time) bool { return span[0].After(off) })]
	took := first[1].Sub(cut)
	if took > servesWithin {
		testkit.MissedSpeed(y, "want PHP to serve within %v", servesWithin)
	}
	y.Logf("PHP serves %.1f s after the power cut of the address's host, which was primary and leader; %s", took.Seconds(), saw)
	y.must(y.lab.PowerOn(y.ctx, holder))
	y.settled()
	if y.holder() == holder {
		y.Errorf("%s has taken the address back", holder)
	}
}
