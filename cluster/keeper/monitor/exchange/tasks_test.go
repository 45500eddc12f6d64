package exchange

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func (r *rig) start(task fsm.MonitorTask) uint64 {
	task.Host, task.TTLS, task.By = "zero-host-1", 600, "ada"
	must(r.t, r.cluster.apply(&fsm.StartMonitorTask{Task: task}))
	tasks := r.cluster.State().MonitorTasks()
	return tasks[len(tasks)-1].ID
}

func (r *rig) outcome(id uint64) string {
	task := r.cluster.State().MonitorTask(id)
	return task.State + ": " + task.Output
}

// secrets returns a directory with the secret pw, as Notepad saves it.
func secrets(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "pw"), []byte("\ufeffhunter2\r\n"), 0o600))
	return dir
}

func TestACommandIsSentOnce(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{AllowCommands: true, SecretsDir: secrets(t)})
		id := r.start(fsm.MonitorTask{Command: fsm.RemoteCommand{Text: "reboot", PasswordSecret: "pw"}})
		lost := r.start(fsm.MonitorTask{Command: fsm.RemoteCommand{Text: "reboot", PasswordSecret: "absent"}})
		r.cluster.cutOff.Store(true)
		equal(t, r.data(), acknowledged)
		r.cluster.cutOff.Store(false)
		answers := make([]string, 8)
		var polls sync.WaitGroup
		for i := range answers {
			polls.Go(func() { answers[i] = r.data() })
		}
		polls.Wait()
		equal(t, strings.Count(fmt.Sprint(answers), "reboot"), 1)
		contains(t, fmt.Sprint(answers), `"password":"hunter2"`)
		contains(t, r.outcome(lost), `failed: not sent: read the secret "absent"`)
		r.data(fmt.Sprintf(`"tasks":[{"type":3,"status":0,"info":"bye","parent_taskid":%d}]`, id))
		equal(t, r.outcome(id), "done: bye")
		contains(t, r.logged(), "by=ada")
		lacks(t, r.logged(), "hunter2")
	})
}

func TestTasksOfVersion54(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{AllowCommands: true})
		const request = `{"request":"proxy data","host":"zero-proxy","version":"5.4.0"`
		a, b := r.start(fsm.MonitorTask{Command: fsm.RemoteCommand{Text: "a"}}), r.start(fsm.MonitorTask{Command: fsm.RemoteCommand{Text: "b"}})
		answer := r.ask(request + "}")
		contains(t, answer, `"tasks":[{"type":1,`)
		lacks(t, answer, "alertid")
		r.ask(request + fmt.Sprintf(`,"tasks":[{"type":2,"parent_taskid":%[2]d},{"status":0,"parent_taskid":%[1]d}],"tasks":[{"type":0,"error":"no","parent_taskid":%[2]d}]}`, a, b))
		equal(t, r.outcome(a), "done: ")
		equal(t, r.outcome(b), "failed: no")
	})
}

func TestCommandsNeedTheKeepersFlag(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		t.Run(fmt.Sprint(allowed), func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				r := newRig(t, Config{AllowCommands: allowed})
				r.put(fsm.PutMonitor{Items: []fsm.MonitorItem{{Host: "zero-host-1", Key: "system.run[id]"}}})
				id := r.start(fsm.MonitorTask{Command: fsm.RemoteCommand{Text: "reboot"}})
				equal(t, strings.Contains(r.data(), "reboot"), allowed)
				equal(t, strings.Contains(r.outcome(id), "without --monitor-commands"), !allowed)
				equal(t, strings.Contains(r.config(), "system.run"), allowed)
				r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "zero-proxy", Allow: loopback}}})
				lacks(t, r.config(), "system.run")
			})
		})
	}
}

func TestUnusableSecrets(t *testing.T) {
	dir, outside := t.TempDir(), filepath.Join(secrets(t), "pw")
	must(t, os.Symlink(outside, filepath.Join(dir, "link")))
	must(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	for name, content := range map[string]string{"empty": "\n", "utf16": "\xff\xfea\x00", "long": strings.Repeat("x", maxSecret+1)} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	relative, err := filepath.Rel(dir, outside)
	must(t, err)
	for _, name := range []string{"link", "pipe", "empty", "utf16", "long", ".", outside, relative} {
		if text, err := readSecret(dir, name); err == nil {
			t.Errorf("%s gave %q", name, text)
		}
	}
}
