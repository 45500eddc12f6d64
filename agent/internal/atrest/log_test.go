package atrest_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fileWith(t testing.TB, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// readsLog has a server write events of every size modulo the block size, and one of several chunks. The server's own program
// must read the decrypted log. wrong is a key file that does not fit.
func readsLog(t *testing.T, server *testkit.Server, program, wrong string) {
	statements := []string{"CREATE DATABASE app", "CREATE TABLE app.t (v LONGTEXT)", "INSERT INTO app.t VALUES (REPEAT('secret', 30000))"}
	for n := range 16 {
		statements = append(statements, fmt.Sprintf("INSERT INTO app.t VALUES (CONCAT('secret', REPEAT('x', %d)))", n))
	}
	must(t, server.Exec(t.Context(), append(statements, "FLUSH LOCAL BINARY LOGS")...))
	db, err := mysql.New(mysql.Config{Address: server.Addr(), Socket: server.Socket(), User: "root", Password: func() (string, error) { return "", nil }})
	must(t, err)
	defer db.Close()
	source, err := mysql.KeyFinder(t.Context(), db)()
	must(t, err)
	path := server.DataDir() + "/bin.000001"
	raw, err := os.ReadFile(path)
	must(t, err)
	var plain bytes.Buffer
	must(t, binlog.Decrypt(&plain, path, source.File, source.Password))
	text, err := exec.Command(program, "--no-defaults", "--verify-binlog-checksum", "-v", fileWith(t, plain.String())).CombinedOutput()
	if rows := bytes.Count(text, []byte("@1='secret")); err != nil || rows != 17 || bytes.Contains(raw, []byte("secret")) {
		t.Fatalf("%s shows %d rows: %v: %.1000s", program, rows, err, text)
	}

	log, err := atrest.Open(path, source.Find)
	must(t, err)
	defer log.Close()
	r, err := binlog.NewReader(log.All())
	must(t, err)
	var last binlog.Transaction
	for range statements {
		last, err = r.Next()
		must(t, err)
		if got, err := io.ReadAll(log.Events(last.From, last.To)); err != nil || !bytes.Equal(got, plain.Bytes()[last.From:last.To]) {
			t.Errorf("the transaction at %d differs when it is read alone: %v", last.From, err)
		}
	}
	for end := last.From + 1; end < last.To; end++ {
		torn, err := binlog.NewReader(io.MultiReader(bytes.NewReader(r.Header()), log.Events(last.From, end)))
		must(t, err)
		if _, err := torn.Next(); !errors.Is(err, binlog.ErrTruncated) && !errors.Is(err, binlog.ErrCorrupt) {
			t.Errorf("a log that ends at %d: %v", end, err)
		}
	}
	for _, file := range []string{"", path + ".absent", fileWith(t, "noise"), fileWith(t, wrong)} {
		if _, err := atrest.Open(path, atrest.Source{File: file}.Find); !errors.Is(err, atrest.ErrKey) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("with the key file %q: %v", file, err)
		}
	}
}

func TestMariaDBLogs(t *testing.T) {
	simnet.RealTime(t, "a MariaDB server")
	testkit.Need(t, "openssl")
	testkit.Need(t, "mariadb-binlog")
	keys := fileWith(t, "# two keys\n11;"+strings.Repeat("11", 16)+"\n1;"+strings.Repeat("5a", 32)+"\n")
	password := fileWith(t, "made up\n")
	must(t, exec.Command("openssl", "enc", "-aes-256-cbc", "-md", "sha1", "-pass", "file:"+password, "-in", keys, "-out", keys+".enc").Run())
	for _, options := range [][]string{
		{"--file-key-management-filename=" + keys},
		{"--file-key-management-filename=" + keys + ".enc", "--file-key-management-filekey=FILE:" + password,
			"--file-key-management-encryption-algorithm=AES_CTR", "--binlog-checksum=NONE"},
	} {
		options = append(options, "--plugin-load-add=file_key_management", "--encrypt-binlog", "--log-bin=bin", "--binlog-format=ROW")
		readsLog(t, testkit.StartServer(t, testkit.ServerConfig{Args: options}), "mariadb-binlog", "1;"+strings.Repeat("00", 32))
	}
}

// The server has the plugin if its release still has one, and otherwise the component.
func TestMySQLLogs(t *testing.T) {
	simnet.RealTime(t, "a MySQL server")
	programs, keyring := testkit.MySQLWithKeyring(t, t.TempDir())
	options := []string{"--log-bin=bin", "--binlog-encryption"}
	if _, err := os.Stat(testkit.MySQLDir() + "/lib/plugin/keyring_file.so"); err == nil {
		programs, options = testkit.MySQL(), append(options, "--early-plugin-load=keyring_file.so", "--keyring-file-data="+keyring)
	}
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: options})
	uuid, err := server.Value(t.Context(), "SELECT @@server_uuid")
	must(t, err)
	readsLog(t, server, testkit.MySQLProgram("mysqlbinlog"), keyringWith("MySQLReplicationKey_"+uuid+"_1", "00"))
}

func FuzzLog(f *testing.F) {
	event := func(kind, size byte) string {
		return "time" + string([]byte{kind, 1, 0, 0, 0, size}) + strings.Repeat("\x00", int(size)-10)
	}
	f.Add("\xfebin" + event(15, 30) + event(164, 40) + event(163, 19))
	f.Add("\xfdbin\x01\x01\xff" + strings.Repeat("\x02", 600))
	keys := atrest.Source{File: fileWith(f, "1;"+strings.Repeat("5a", 32))}
	f.Fuzz(func(t *testing.T, content string) {
		log, err := atrest.Open(fileWith(t, content), keys.Find)
		if errors.Is(err, atrest.ErrKey) {
			return
		}
		must(t, err)
		defer log.Close()
		info, err := log.Stat()
		must(t, err)
		if n, err := io.Copy(io.Discard, log.All()); err != nil || n != log.End(info) {
			t.Errorf("%d of %d bytes: %v", n, log.End(info), err)
		}
	})
}
