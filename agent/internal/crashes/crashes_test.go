package crashes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestCrashKeepsItsLogOnTheHost(t *testing.T) {
	simnet.RealTime(t, "a process")
	dir := Dir(t.TempDir())
	file, err := os.Create(filepath.Join(t.TempDir(), "error.log"))
	must(t, err)
	defer file.Close()
	server := exec.Command("cat")
	input, err := server.StdinPipe()
	server.Stderr = file
	must(t, errors.Join(err, server.Start()))
	var events []api.Event
	refusal := error(api.ErrNoLeader)
	w := &Watcher{Dir: dir, PID: func() int { return server.Process.Pid }, Report: func(_ context.Context, list []api.Event) error {
		events = append(events, list...)
		return refusal
	}}
	must(t, errors.Join(w.noteSource(), input.Close(), server.Wait()))

	fmt.Fprint(file, strings.Repeat("an old line\n", 5000), "Query: SET PASSWORD='hunter2' \x1b[2J\xff\n")
	must(t, dir.Record(t.Context(), "", "signal SEGV"))
	fmt.Fprintln(file, "ready for connections")
	if err := w.report(t.Context()); !errors.Is(err, refusal) {
		t.Fatal(err)
	}
	refusal = nil
	must(t, errors.Join(w.report(t.Context()), w.report(t.Context())))
	if len(events) != 2 || events[0] != events[1] || events[0].Detail != "signal SEGV" || strings.Contains(fmt.Sprint(events), "hunter2") {
		t.Errorf("want one refused and one accepted report, without the log: %+v", events)
	}
	shown, err := dir.Show(t.Context())
	must(t, err)
	then := shown.Crashes[0].Log.Text
	if len(then) > tailBytes || !strings.HasPrefix(then, "an old line\n") || !strings.HasSuffix(then, "'hunter2' ?[2J?\n") {
		t.Errorf("the log of the crash has %d bytes: %.20q … %q", len(then), then, then[max(len(then)-40, 0):])
	}
	if !strings.HasSuffix(shown.Log.Text, "connections\n") || !shown.Crashes[0].Time.Equal(events[0].Time) {
		t.Error("the current log lacks its last line, or the event's time is not the crash's")
	}

	must(t, errors.Join(os.Rename(file.Name(), file.Name()+".1"), os.Symlink(file.Name()+".1", file.Name())))
	if shown, _ = dir.Show(t.Context()); shown.Log.Text != "" || shown.Log.Problem == "" {
		t.Error("a link in the log's place was followed")
	}
}

func TestSeriesKeepsItsFirstCrash(t *testing.T) {
	dir := Dir(t.TempDir())
	for i := range 2 * kept {
		must(t, dir.Record(t.Context(), "", fmt.Sprint(i)))
	}
	shown, err := dir.Show(t.Context())
	must(t, err)
	if list := shown.Crashes; len(list) != kept || list[0].Exit != "19" || list[kept-1].Exit != "0" || list[0].Log.Problem == "" {
		t.Errorf("%+v", list)
	}
}

func TestFailedUnitIsReportedAndBlamesNoSetting(t *testing.T) {
	dir := Dir(t.TempDir())
	must(t, dir.Record(t.Context(), "", "no exit status, after systemd's timeout"))
	var events []api.Event
	w := &Watcher{Dir: dir, Report: func(_ context.Context, list []api.Event) error {
		events = append(events, list...)
		return nil
	}}
	must(t, w.report(t.Context()))
	endings, err := dir.Endings()
	must(t, err)
	if len(events) != 1 || len(endings) != 0 {
		t.Errorf("reported %+v, with the endings %v", events, endings)
	}
}
