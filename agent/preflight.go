package agent

import (
	"context"
	"fmt"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/activation"
	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wire"
)

// PreflightDatasourceProcessor examines the server before a switch.
func (a *Agent) PreflightDatasourceProcessor(ctx context.Context, req *wire.Request, body api.PreflightDatasourceRequest) (api.PreflightAnswer, error) {
	options, err := preflightOptions(body, a.db.Address())
	if err != nil {
		return api.PreflightAnswer{}, err
	}
	if stamp, err := api.ParseStamp(req.Meta.Get(api.MetaStamp)); err == nil && stamp.Generation != 0 { // a dry run has no generation
		a.backups.CancelAndCatchUp(ctx)
	}
	options.Site = a.siteRole()
	findings, err := a.db.Preflight(ctx, options)
	if err != nil {
		return api.PreflightAnswer{}, convert.Error(err)
	}
	s, err := a.server.Probe(ctx)
	if err != nil {
		return api.PreflightAnswer{}, err
	}
	now := a.server.Status()
	findings = append(findings, mysql.Finding{Rule: "can be killed (R15)", OK: now.Unkillable == "", Input: "process of the server", Detail: now.Unkillable})
	if now.Clone.Runs() && body.Role == api.BinlogSlave {
		findings = append(findings, mysql.Finding{Rule: "is not being cloned", Input: "tasks of the agent", Detail: now.Clone.Why()})
	}
	if _, own := a.cfg.Database.(*mysql.Server); body.Role == api.BinlogSlave && (a.contact.Stopping() != "" || own && activation.HostStopping(ctx)) {
		findings = append(findings, mysql.Finding{Rule: "keeps running", Input: "its service and its host", Detail: "it is being stopped"})
	}
	if body.CandidateState != "" {
		findings = append(findings, errantCheck(body.CandidateState, s))
	}
	binlog := api.Binlog(binlogOf(s))
	answer := api.PreflightAnswer{State: a.answer(s, &binlog), Checks: []api.Check{}}
	for _, f := range findings {
		answer.Checks = append(answer.Checks, api.Check(f))
	}
	if a.clients != nil {
		if answer.Clients, err = a.clients.ReadView(ctx); err != nil {
			return api.PreflightAnswer{}, convert.Error(err)
		}
	}
	return answer, nil
}

func preflightOptions(body api.PreflightDatasourceRequest, own string) (mysql.PreflightOptions, error) {
	o := mysql.PreflightOptions{Role: mysql.Role(body.Role), Peers: map[string]uint32{}}
	if body.MaxLagMS > 0 {
		o.MaxLag = milliseconds(body.MaxLagMS)
	}
	switch body.Role {
	case api.BinlogMaster:
	case api.BinlogSlave:
		o.Source, o.SourceVersion = body.Primary.Address, body.PrimaryVersion
	default:
		return o, api.Errorf(api.BadRequest, "role %q: want %s or %s", body.Role, api.BinlogMaster, api.BinlogSlave)
	}
	for address, identity := range body.Peers {
		id, err := strconv.ParseUint(identity, 10, 32)
		if err != nil {
			return o, api.Errorf(api.BadRequest, "the identity %q of %s is no server_id", identity, address)
		}
		if address != own {
			o.Peers[address] = uint32(id)
		}
	}
	return o, nil
}

// errantCheck compares the candidate's transactions with the primary's current state.
func errantCheck(candidate string, primary mysql.State) mysql.Finding {
	f := mysql.Finding{Rule: "has all that the candidate has", Input: "candidate " + candidate}
	theirs, _ := gtid.ParseState(candidate) // the difference has the error
	mine := convert.Executed(primary)
	switch errant := theirs.Minus(mine); {
	case errant.Err() != nil:
		f.Detail = errant.Err().Error()
		if primary.Flavor != mysql.MySQL {
			f.Detail = fmt.Sprintf("%v: %s", mysql.ErrBadGTID, f.Detail)
		}
		return f
	case !errant.Empty():
		f.Detail = fmt.Sprintf("the candidate has %s that the primary lacks: save them and clone it", convert.Listed(errant))
		return f
	}
	if forgotten := forgottenBy(theirs, mine); len(forgotten) > 0 {
		f.Detail = fmt.Sprintf("the candidate is a clone that does not know %v of the primary: the others would look errant to it; "+
			"stop its agent, RESET SLAVE ALL, RESET MASTER there, start the agent", forgotten)
		return f
	}
	f.OK = true
	return f
}

// forgottenBy lists the primary's origins that a MariaDB candidate does not know. A MySQL set forgets nothing.
func forgottenBy(candidate, primary gtid.Set) []mysql.GTID {
	theirs, err1 := mysql.StateOf(candidate)
	mine, err2 := mysql.StateOf(primary)
	if err1 != nil || err2 != nil {
		return nil
	}
	return mysql.Forgotten(theirs, mine)
}
