package ctl

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestBackupBadInput(t *testing.T) {
	storage, precious := t.TempDir(), writeFile(t, "data")
	if err := errors.Join(os.Mkdir(storage+"/orders", 0o700), os.WriteFile(storage+"/orders/owner.json", []byte("{}"), 0o600)); err != nil {
		t.Fatal(err)
	}
	restore := "restore orders"
	if os.Geteuid() == 0 {
		restore += " --owner root"
	}
	for _, c := range []struct {
		args string
		code int
		text string
	}{
		{"list orders", ExitOK, "no usable full backup"},
		{"verify orders", ExitUnhealthy, "no usable full backup"},
		{"verify orders --max-age 5m", ExitUnhealthy, "which --max-age asks for"},
		{"verify orders --max-age -5m", ExitUsage, "--max-age"},
		{"list ordres", ExitFailed, `nothing of a host group "ordres"`},
		{"verify ordres", ExitFailed, `nothing of a host group "ordres"`},
		{"restore ordres --dir " + t.TempDir(), ExitFailed, `nothing of a host group "ordres"`},
		{"drill ordres", ExitFailed, `nothing of a host group "ordres"`},
		{"fetch ordres --snapshot x", ExitFailed, `nothing of a host group "ordres"`},
		{"fetch orders", ExitUsage, "--snapshot FILE"},
		{"fetch orders --snapshot " + precious, ExitBadInput, "--force"},
		{"fetch orders --force --configuration " + precious, ExitFailed, "no snapshot of the keepers"},
		{"list", ExitOK, "orders: " + storage + " has no usable full backup"},
		{"list --storage " + storage + "/orders", ExitFailed, "holds no backups"},
		{"list orders --storage relative", ExitUsage, "absolute path"},
		{"list orders --storage " + storage + "/unmounted", ExitBadInput, "does not exist"},
		{"list orders --s3-secret-key-ref hunter2", ExitBadInput, "--s3-secret-key-ref"},
		{restore, ExitUsage, "--dir"},
		{restore + " --dir " + filepath.Dir(precious), ExitBadInput, "not empty"},
		{restore + " --dir " + precious, ExitBadInput, "not a directory"},
		{restore + " --dir " + t.TempDir(), ExitFailed, "none for host group orders"},
		{restore + " --to-time=", ExitUsage, "--to-time"},
		{restore + " --to-gtid=", ExitUsage, "--to-gtid"},
		{restore + " --to-gtid 0-1", ExitUsage, "domain-server-sequence"},
		{restore + " --to-time 2026-03-01T14:30:00", ExitUsage, "a zone"},
		{restore + " --to-time 2026-03-01T14:30:00Z --to-gtid 0-1-1", ExitUsage, "not both"},
		{restore + " --before-gtid=", ExitUsage, "--before-gtid"},
		{restore + " --before-gtid 0-1-0", ExitUsage, "want one domain-server-sequence"},
		{restore + " --before-gtid 0-1-5,1-1-7", ExitUsage, "want one domain-server-sequence"},
		{"drill orders --before-gtid 0-1-5 --to-gtid 0-1-4", ExitUsage, "without --to-time and --to-gtid"},
		{"restore orders --table invoices", ExitUsage, "want DB.TABLE"},
		{"restore orders --table=", ExitUsage, "--table"},
		{"restore orders --database a.b", ExitUsage, "want a database"},
		{"restore orders --table a.b --database a", ExitUsage, "not both"},
		{"restore orders --table a.b --dir /srv/restored", ExitUsage, "for a whole server"},
		{"restore orders --table a.b --as c", ExitUsage, "want DB.TABLE"},
		{"restore orders --table a.b --into p1:3306 --user u", ExitUsage, "the new name in --as"},
		{"restore orders --table a.b --user u", ExitUsage, "--user needs --into"},
		{"restore orders --table a.b -o json", ExitUsage, "takes the SQL"},
		{"restore orders --table invoices --table a.b", ExitUsage, "want DB.TABLE"},
		{"restore orders --table a.b --table a.c --as a.d", ExitUsage, "one --as for each"},
		{"restore orders --table a.b --as a.d --table a.c --as a.d", ExitUsage, "both a.b and a.c"},
		{"restore orders --as a.b", ExitUsage, "needs --table or --database"},
		{"find orders", ExitUnhealthy, "has no binary log"},
		{"find orders --kind dorp", ExitUsage, "none of insert"},
		{"find orders --since yesterday", ExitUsage, "--since"},
		{"find orders --since 1h --until 2h", ExitUsage, "must precede"},
		{"find orders --limit 0", ExitUsage, "at least 1"},
		{"drill orders --scratch " + precious, ExitBadInput, "not a directory"},
	} {
		got := run{env: map[string]string{"ZERO_BACKUP_STORAGE": storage}}.do(strings.Fields("backup " + c.args)...)
		if text := got.out + got.err; got.code != c.code || !strings.Contains(text, c.text) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: %+v", c.args, got)
		}
	}
	if fileText(t, precious) != "data" {
		t.Error("a refused restore changed a file")
	}
}

func TestBackupEnableAsksOfAShortRetention(t *testing.T) {
	f := versioned(validConfig, retaining("14d"))
	f.handlers[api.BackupExpiry] = say(api.ExpiryCount{Backups: 14, Expired: 13})
	got, written := typing(t.Context(), f, strings.NewReader("n\n"), true, "backup enable orders --retention 30s")
	if written != "" || !strings.Contains(got.err, "30 seconds: 13 of 14") || !strings.Contains(got.err, "[y/N]") {
		t.Errorf("%+v, wrote %q", got, written)
	}
}

func TestYesAloneConfirmsNoShortRetention(t *testing.T) {
	for _, c := range []struct {
		flags, says         string
		publishes, confirms bool
	}{
		{"--retention 30 --yes", "write 30d for 30 days, or 30s for 30 seconds", false, false},
		{"--every 24 --yes", "write 24h", false, false},
		{"--retention 6h --yes", "13 of 14", true, false},
		{"--retention 6h --retention-confirmed 6h", "13 of 14", true, true},
		{"--retention 6m --retention-confirmed 6h --yes", "the same time", false, false},
	} {
		f, sent := versioned(validConfig, retaining("14d")), ""
		keepersAt(f, 25)
		f.handlers[api.BackupExpiry] = say(api.ExpiryCount{Backups: 14, Expired: 13})
		f.handlers[api.BackupCheck] = say(api.BackupCheckAnswer{Servers: []api.BackupVerdict{{Address: "db:3306"}}})
		f.handlers[api.ConfigPush] = func(body []byte) (any, error) {
			sent = string(body)
			return nil, api.Errorf(api.Conflict, "enough")
		}
		got, _ := typing(t.Context(), f, nil, false, "backup enable orders "+c.flags)
		if !strings.Contains(got.err, c.says) || (sent != "") != c.publishes || strings.Contains(sent, `"confirmRetention":"orders"`) != c.confirms {
			t.Errorf("%s: %+v, sent %s", c.flags, got, sent)
		}
	}
}

func TestBackupEnableWritesWhatIsMeant(t *testing.T) {
	for flag, want := range map[string]string{
		"--offset=03:00": " offset: 3h0m0s", "--offset=0:00:03": " offset: 3s", "--drill-offset=23:30 UTC": "drill_offset: 23h30m0s", "--offset=4h": " offset: 4h",
		"--retention=30s": "retention: 336h0m0s", // these keepers are too old for an unconfirmed one
	} {
		f, sent := versioned(validConfig, retaining("14d")), ""
		f.handlers[api.BackupCheck] = say(api.BackupCheckAnswer{Servers: []api.BackupVerdict{{Address: "db:3306"}}})
		f.handlers[api.ConfigPush] = func(body []byte) (any, error) {
			sent = string(body)
			return nil, api.Errorf(api.Conflict, "enough")
		}
		got := run{fake: f}.do("backup", "enable", "orders", flag)
		if !strings.Contains(sent, want+`\n`) {
			t.Errorf("%s: %+v, sent %s", flag, got, sent)
		}
	}
}

func TestCommandsTakeTheTimesThatZeroPrints(t *testing.T) {
	for printed, says := range map[string]string{
		"2026-03-01 14:30:00 UTC": "", "2026-03-01 14:30 UTC": "", "2026-03-01 14:30:00.000": "read as 2026-03-01 14:30:00 UTC", "2026-03-01T14:30:00.5Z": "whole seconds",
	} {
		for command, request := range map[string]string{"events --since": api.EventList, "backup rewind orders --to-time": api.RewindPlan} {
			f, sent := healthy(), ""
			f.handlers[request] = func(body []byte) (any, error) {
				sent = string(body)
				return nil, api.Errorf(api.Conflict, "enough")
			}
			got := run{fake: f}.do(append(strings.Fields(command), printed)...)
			if !strings.Contains(sent, "2026-03-01T14:30:00") || request == api.RewindPlan && !strings.Contains(got.err, says) {
				t.Errorf("%s %s: %+v, sent %s", command, printed, got, sent)
			}
		}
	}
}
