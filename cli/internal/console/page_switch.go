package console

import (
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// maxSwitches is how many switches their page lists.
const maxSwitches = 100

// Switches is the page of the newest switches.
type Switches struct {
	Switches List[api.Switch] `json:"switches"`
}

func loadSwitches(r *request) (Switches, error) {
	return Switches{r.switches(r.query.Get("group"), maxSwitches, r.switching())}, nil
}

func (r *request) switches(group string, limit int, version ...any) List[api.Switch] {
	list, err := read[api.SwitchListAnswer](r, api.SwitchList, api.SwitchListRequest{HostGroup: group, Page: api.Page{Limit: limit}}, version...)
	return listOf(list.Switches, limit, list.Next != "", err)
}

// switching changes whenever a switch begins, takes a step or ends.
func (s *snapshot) switching() (version [3]uint64) {
	for _, g := range s.view.Groups {
		version[0] += g.Stamp.Generation
		version[1] += uint64(g.Stamp.Step)
		version[2] += uint64(len(g.OpenSwitch))
	}
	return version
}

// Switch is the page of one switch.
type Switch struct {
	Record   api.Switch `json:"record"`
	Timeline []Step     `json:"timeline"`
	LengthMS float64    `json:"lengthMs" doc:"of the timeline"`
}

// Step is a step of a switch on its timeline.
type Step struct {
	api.SwitchStep
	StartMS float64 `json:"startMs" doc:"since the request"`
	Held    bool    `json:"held" doc:"the proxies held writes in this step"`
	Running bool    `json:"running"`
}

func loadSwitch(r *request) (*Switch, error) {
	record, err := read[api.Switch](r, api.SwitchShow, api.SwitchRef{ID: r.query.Get("id")}, r.switching())
	if err != nil {
		return nil, err
	}
	p := &Switch{Record: record, Timeline: []Step{}}
	held := record.Supersedes != ""
	for i, s := range record.Steps {
		switch s.State {
		case "stopping":
			held = true
		case "repointing", "done", "rolled-back":
			held = false
		}
		step := Step{SwitchStep: s, StartMS: millis(s.Time.Sub(record.Steps[0].Time)), Held: held, Running: record.Open && i == len(record.Steps)-1}
		if step.Running && r.Live {
			step.TookMS = max(millis(r.cfg.Now().Sub(s.Time)), 0)
		}
		p.Timeline, p.LengthMS = append(p.Timeline, step), max(p.LengthMS, step.StartMS+step.TookMS)
	}
	return p, nil
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
