package keeper

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// constants are the constants of a Go file with their literals, one map for
// each block.
func constants(t *testing.T, path string) []map[string]string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	var blocks []map[string]string
	for _, decl := range file.Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST {
			continue
		}
		values := map[string]string{}
		for _, spec := range block.Specs {
			spec := spec.(*ast.ValueSpec)
			for i, name := range spec.Names {
				literal, ok := spec.Values[i].(*ast.BasicLit)
				if !ok {
					continue
				}
				values[name.Name] = literal.Value
				if text, err := strconv.Unquote(literal.Value); err == nil {
					values[name.Name] = text
				}
			}
		}
		blocks = append(blocks, values)
	}
	return blocks
}

// TestCodesOfTheStateMachine: its numbers are the wire's.
func TestCodesOfTheStateMachine(t *testing.T) {
	wire := map[string]string{}
	for _, block := range constants(t, "../../transport/api/code.go") {
		for name, value := range block {
			wire[name] = value
		}
	}
	seen := 0
	for _, block := range constants(t, "../../fsm/command.go") {
		for name, value := range block {
			meaning, ok := strings.CutPrefix(name, "Code")
			if !ok {
				continue
			}
			seen++
			if wire[meaning] != value {
				t.Errorf("fsm.%s is %s, api.%s is %q", name, value, meaning, wire[meaning])
			}
		}
	}
	if seen < 10 {
		t.Errorf("only %d codes were found", seen)
	}
}

// TestWordsOfTheStateMachine: statuses and steps are the wire's, too.
func TestWordsOfTheStateMachine(t *testing.T) {
	for _, pair := range [][2]any{
		{fsm.StatusReady, api.StatusReady}, {fsm.StatusUp, api.StatusUp}, {fsm.StatusLost, api.StatusLost}, {fsm.StatusUnreg, api.StatusUnreg},
		{fsm.StepRequested, api.StepRequested}, {fsm.StepStopping, api.StepStopping}, {fsm.StepFencing, api.StepFencing}, {fsm.StepCatchingUp, api.StepCatchingUp},
		{fsm.StepPromoting, api.StepPromoting}, {fsm.StepRollingBack, api.StepRollingBack}, {fsm.StepIdle, api.StepIdle},
		{fsm.NodeOnline, api.NodeOnline}, {fsm.NodeStopped, api.NodeStopped}, {fsm.NodeLost, api.NodeLost},
		{fsm.EndedClosed, api.EndedClosed}, {fsm.EndedKicked, api.EndedKicked}, {fsm.EndedNodeGone, api.EndedNodeGone},
		{fsm.TaskClone, api.TaskClone}, {fsm.TaskBackup, api.TaskBackup}, {fsm.TaskBinlog, api.TaskBinlog}, {fsm.TaskRunning, api.TaskRunning},
		{fsm.TaskDone, api.TaskDone}, {fsm.TaskFailed, api.TaskFailed}, {fsm.TaskCancelled, api.TaskCancelled}, {fsm.TaskLost, api.TaskLost},
		{fsm.MonitorTaskPending, api.MonitorTaskPending}, {fsm.MonitorTaskSent, api.MonitorTaskSent}, {fsm.MonitorTaskDone, api.MonitorTaskDone},
		{fsm.MonitorTaskFailed, api.MonitorTaskFailed}, {fsm.MonitorTaskExpired, api.MonitorTaskExpired}, {fsm.MonitorTaskUnknown, api.MonitorTaskUnknown},
	} {
		if pair[0] != pair[1] {
			t.Errorf("fsm says %v, api says %v", pair[0], pair[1])
		}
	}
}

// TestEveryRequestHasAHandler: what the wire's tables name for keepers is
// answered, and nothing else is.
func TestEveryRequestHasAHandler(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		files, err := filepath.Glob("../../transport/api/*.go")
		if err != nil {
			t.Fatal(err)
		}
		// One request from each block of names that proxies, agents or the connection itself answer.
		others := []string{api.Hello, api.PushConfig, api.ActivateProxy, api.ProxyVoteFetch, api.LoadFetch, api.FenceDatasource, api.BorrowLease, api.CloneDatasource,
			api.DebugFetch, api.RestartDatasource, api.RewindInspect, api.RewindRestore, api.AdoptDatasource, api.DonorInspect, api.CancelBackup,
			api.CompareDatasource, api.RecentTablesFetch, api.FollowBackupPolicy, api.DoubtBackups, api.FollowSettings, api.SetPasswords, api.SiteStageCopy, api.ShareLoginKeys}
		named := map[string]bool{}
		for _, file := range files {
			for _, block := range constants(t, file) {
				if slices.ContainsFunc(others, func(name string) bool { return block[name] != "" }) {
					continue
				}
				for name, value := range block {
					if name == value {
						named[name] = true
					}
				}
			}
		}
		delete(named, api.RepairDatasource) // an agent answers it, and it shares its block with ServerRepair
		if len(named) < 30 {
			t.Fatalf("only %d requests were found", len(named))
		}
		handlers := idleKeeper(t).handlers
		for name := range named {
			if handlers[name] == nil {
				t.Errorf("nobody answers %s", name)
			}
			if _, ok := requestSpecs[name]; !ok && name != api.SectionForward && name != api.Watch {
				t.Errorf("%s is not in the table of the tests", name)
			}
		}
		for name := range handlers {
			if !slices.ContainsFunc([]string{api.RoleKeeper, api.RoleProxy, api.RoleNode, api.RoleAgent, api.RoleOperator}, func(role string) bool {
				return access.Judge(wire.Principal{Role: role, Identity: &api.Identity{Role: role}}, name) == nil
			}) {
				t.Errorf("%s is answered, and no row of package access lets anybody send it", name)
			}
			if !named[name] {
				t.Errorf("%s is answered, and no table of the wire has it for keepers", name)
			}
		}
	})
}
