package statefile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type booted struct {
	Boot string `json:"boot"`
}

func (b booted) BootID() string { return b.Boot }

func TestReleasedEncodings(t *testing.T) {
	for row, want := range map[*Row]string{
		Role:     "-rw------- {\n  \"boot\": \"b\"\n}\n",
		Stopping: `-rw-r--r-- {"boot":"b"}`,
		Lease:    `-rw------- {"boot":"b"}`,
		Received: `-rw------- {"boot":"b"}` + "\n",
	} {
		f := row.In(t.TempDir())
		must(t, f.Write(booted{"b"}))
		data, err := os.ReadFile(f.Path())
		must(t, err)
		info, err := os.Stat(f.Path())
		must(t, err)
		if got := info.Mode().String() + " " + string(data); got != want {
			t.Errorf("%s: %q, want %q", row.Name, got, want)
		}
	}
}

func TestTornUnsyncedFileNeedsNoOperator(t *testing.T) {
	f := Redo.In(t.TempDir())
	must(t, os.WriteFile(f.Path(), nil, 0o600))
	if _, err := f.Read(new(int)); err == nil || !strings.HasSuffix(err.Error(), "starts afresh") {
		t.Errorf("the first reading: %v", err)
	}
	if _, err := f.Read(new(int)); err != nil {
		t.Errorf("the second reading: %v", err)
	}
}

func TestNoPartOfADamagedFileCounts(t *testing.T) {
	f := Host.In(t.TempDir())
	must(t, os.WriteFile(f.Path(), []byte(`{"A":1,"B":"two"}`), 0o600))
	var v struct{ A, B int }
	if found, err := f.Read(&v); !found || err == nil || v.A != 0 {
		t.Errorf("got %+v, found %v, error %v", v, found, err)
	}
}

func TestReboot(t *testing.T) {
	for row, survives := range map[*Row]bool{Lease: false, StopRequest: false, Promise: true} {
		f := row.In(t.TempDir())
		must(t, f.Write(booted{"first"}))
		for boot, want := range map[string]bool{"first": true, "second": survives} {
			if found, err := f.ReadInBoot(boot, new(booted)); found != want || err != nil {
				t.Errorf("%s in the %s boot: found %v, error %v", row.Name, boot, found, err)
			}
		}
	}
}

func TestRepetitionBringsNothingBack(t *testing.T) {
	for want, next := range map[string]func(dir string) error{
		"old": func(string) error { return nil },
		"new": func(dir string) error { return Crash.In(dir).Write("new") },
		"":    func(dir string) error { return Clear(dir, Clone) },
	} {
		dir := filepath.Join(t.TempDir(), "agent")
		d := Open(dir+"/", hclog.NewNullLogger())
		if Crash.In(dir).Write("old") == nil {
			t.Fatal("a write without a directory has succeeded")
		}
		must(t, os.Mkdir(dir, 0o700))
		must(t, next(dir))
		d.Close()
		var got string
		if _, err := Crash.In(dir).Read(&got); got != want || err != nil {
			t.Errorf("the file has %q (%v), want %q", got, err, want)
		}
	}
}

func TestResetBeginsWithTheRole(t *testing.T) {
	if first := ClearedBy(Reset)[0]; first != Role {
		t.Errorf("a reset that is killed after %s leaves an agent that does not know what it forgot", first.Name)
	}
}

func TestUndeclared(t *testing.T) {
	dir, want := t.TempDir(), []string{".other.json.123", "other.json"}
	for _, name := range append([]string{"agent.json", ".agent.json.123", "lease.json.new", "zero-drills-db1", "trust.before-reset-2"}, want...) {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	if got, err := Undeclared(dir); !slices.Equal(got, want) || err != nil {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
}

func TestRefresh(t *testing.T) {
	f := Lease.In(t.TempDir())
	var before os.FileInfo
	for _, c := range []struct {
		boot    string
		inPlace bool
	}{{"one", false}, {"two", true}, {"x", false}} {
		must(t, f.Refresh(booted{c.boot}))
		var got booted
		_, err := f.Read(&got)
		must(t, err)
		now, err := os.Stat(f.Path())
		must(t, err)
		if inPlace := before != nil && os.SameFile(before, now); got.Boot != c.boot || inPlace != c.inPlace {
			t.Errorf("%s: read %q; overwritten: %v", c.boot, got.Boot, inPlace)
		}
		before = now
	}
}
