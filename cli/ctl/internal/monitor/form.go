package monitor

import (
	"encoding/csv"
	"errors"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/transport/api"
)

// monitorForm defines the settings of one kind of object. They are the flags of "add" and the keys of an imported file.
type monitorForm struct {
	kind, list     string   // singular and plural
	args           []string // the keys that "add" takes as arguments
	short, example string
	// bind defines the flags of a new object.
	bind func(*pflag.FlagSet) monitorAdd
}

// monitorAdd checks an object whose flags are set, and appends it to a request.
type monitorAdd func(to *api.MonitorPutRequest, args []string) error

var proxyForm = &monitorForm{
	kind: api.MonitorKindProxy, list: "proxies", args: []string{"name"}, short: "Add a Zabbix proxy under the Hostname of its configuration",
	example: "  zeroctl monitor proxy add dc1 --allow 10.1.0.5\n  zeroctl monitor proxy add dmz --address 192.0.2.9:10051",
	bind: func(f *pflag.FlagSet) monitorAdd {
		var p api.MonitorProxy
		f.StringVar(&p.Address, "address", "", "`host[:port]` of a passive proxy; omit it for an active proxy")
		f.StringSliceVar(&p.Allow, "allow", nil, "`addresses` or CIDR prefixes from which an active proxy may call; default: loopback")
		f.StringVar(&p.Subject, "subject", "", "require TLS and a certificate with this subject, such as CN=dc1")
		f.BoolVar(&p.Commands, "commands", false, "permit remote commands and system.run items")
		secondsFlag(f, &p.ConfigEveryS, "config-every", "`interval` for sending a passive proxy its configuration; default: 1m")
		secondsFlag(f, &p.DataEveryS, "data-every", "`interval` for polling a passive proxy's values; default: 1s")
		return func(to *api.MonitorPutRequest, args []string) error {
			p.Name = args[0]
			to.Proxies = append(to.Proxies, p)
			return to.Proxies[len(to.Proxies)-1].Normalize()
		}
	},
}

var hostForm = &monitorForm{
	kind: api.MonitorKindHost, list: "hosts", args: []string{"name"}, short: "Add a monitored host",
	example: "  zeroctl monitor host add db1 --proxy dc1 --address 10.0.0.21\n  zeroctl monitor host add batch --allow 10.0.5.0/24",
	bind: func(f *pflag.FlagSet) monitorAdd {
		var h api.MonitorHost
		f.StringVar(&h.Proxy, "proxy", "", "Zabbix proxy that monitors the host; omit it if agents and senders call the keepers")
		f.StringVar(&h.Address, "address", "", "`host[:port]` of the host's Zabbix agent")
		f.StringSliceVar(&h.Allow, "allow", nil, "`addresses` or CIDR prefixes that may send values; default without a proxy: loopback")
		f.StringVar(&h.Datasource, "datasource", "", "`host:port` of the database on this host; makes its availability evidence for a failover")
		f.BoolVar(&h.Disabled, "disabled", false, "collect no values")
		f.Uint64Var(&h.ID, "id", 0, "hostid to keep from another Zabbix server")
		f.Uint64Var(&h.InterfaceID, "interface-id", 0, "interfaceid to keep from another Zabbix server")
		return func(to *api.MonitorPutRequest, args []string) error {
			h.Name = args[0]
			to.Hosts = append(to.Hosts, h)
			return to.Hosts[len(to.Hosts)-1].Normalize()
		}
	},
}

var itemForm = &monitorForm{
	kind: api.MonitorKindItem, list: "items", args: []string{"host", "key"}, short: "Add an item to a host",
	example: "  zeroctl monitor item add db1 'system.cpu.load[all,avg1]' --every 10s\n  zeroctl monitor item add batch job.result --type trapper --value-type text",
	bind: func(f *pflag.FlagSet) monitorAdd {
		var i api.MonitorItem
		f.StringVar(&i.Type, "type", "agent", "one of "+api.MonitorItemTypes.String())
		f.StringVar(&i.ValueType, "value-type", "float", "one of "+api.MonitorValueTypes.String())
		secondsFlag(f, &i.DelayS, "every", "`interval` between checks; default: 1m")
		secondsFlag(f, &i.TimeoutS, "check-timeout", "`duration` that one check of Zabbix 7.0 may take, up to 10m; default: 3s at a proxy, and otherwise the agent's Timeout")
		steps := f.StringArray("step", nil, "preprocessing step as a CSV `record` of type and parameters, such as multiplier,8; repeatable; types: "+api.MonitorStepTypes.String())
		f.BoolVar(&i.Disabled, "disabled", false, "collect no values")
		f.Uint64Var(&i.ID, "id", 0, "itemid to keep from another Zabbix server")
		return func(to *api.MonitorPutRequest, args []string) error {
			i.Host, i.Key = args[0], args[1]
			for _, step := range *steps {
				r := csv.NewReader(strings.NewReader(step))
				r.LazyQuotes = true
				records, err := r.ReadAll()
				if err != nil || len(records) != 1 {
					return errors.New("step: want one CSV record, such as multiplier,8")
				}
				i.Steps = append(i.Steps, api.MonitorStep{Type: records[0][0], Params: records[0][1:]})
			}
			to.Items = append(to.Items, i)
			return to.Items[len(to.Items)-1].Normalize()
		}
	},
}

var macroForm = &monitorForm{
	kind: api.MonitorKindMacro, list: "macros", args: []string{"name"}, short: "Add a user macro; the name PORT stands for {$PORT}",
	example: "  zeroctl monitor macro add PORT --value 3306\n  zeroctl monitor macro add PASSWORD --host db1 --secret db1-password",
	bind: func(f *pflag.FlagSet) monitorAdd {
		var m api.MonitorMacro
		macroHostFlag(f, &m.Host)
		f.StringVar(&m.Value, "value", "", "the macro's text, which the keepers store in clear")
		f.StringVar(&m.Secret, "secret", "", "`name` of a file with the text, in the keepers' directory of secrets")
		return func(to *api.MonitorPutRequest, args []string) error {
			m.Name = macroName(args[0])
			to.Macros = append(to.Macros, m)
			return to.Macros[len(to.Macros)-1].Normalize()
		}
	},
}

var ruleForm = &monitorForm{
	kind: api.MonitorKindRule, list: "rules", args: []string{"name"}, short: "Add a rule by which a Zabbix proxy scans a network",
	example: "  zeroctl monitor rule add databases --proxy dc1 --range 10.0.0.1-254 \\\n          --check tcp:3306 --check agent:10050:system.hostname",
	bind: func(f *pflag.FlagSet) monitorAdd {
		var r api.MonitorRule
		f.StringVar(&r.Proxy, "proxy", "", "Zabbix proxy that scans")
		ranges := f.StringSlice("range", nil, "`addresses` to scan, such as 10.0.0.1-20,10.0.1.0/24")
		secondsFlag(f, &r.DelayS, "every", "`interval` between scans; default: 1h")
		checks := f.StringArray("check", nil, "check as `type[:ports[:key]]`; repeatable; types: "+api.MonitorCheckTypes.String())
		return func(to *api.MonitorPutRequest, args []string) error {
			r.Range = strings.Join(*ranges, ",")
			r.Name, r.Checks = args[0], lists.Map(*checks, func(check string) api.MonitorCheck {
				kind, rest, _ := strings.Cut(check, ":")
				ports, key, _ := strings.Cut(rest, ":")
				return api.MonitorCheck{Type: kind, Ports: ports, Key: key}
			})
			to.Rules = append(to.Rules, r)
			return to.Rules[len(to.Rules)-1].Normalize()
		}
	},
}

// macroHostFlag refuses an empty host, such as an unset variable, which would select the global macro.
func macroHostFlag(f *pflag.FlagSet, host *string) {
	f.Func("host", "`name` of the macro's host; omit it for a global macro", func(name string) error {
		*host = name
		if name == "" {
			return errors.New("the name is empty")
		}
		return nil
	})
}

// macroName completes a bare name, because both shells and YAML need quotes around {$NAME}.
func macroName(name string) string {
	if strings.HasPrefix(name, "{") {
		return name
	}
	return "{$" + name + "}"
}

func secondsFlag(f *pflag.FlagSet, seconds *int, name, usage string) {
	f.Func(name, usage, func(text string) (err error) {
		*seconds, err = command.ParseSeconds(text)
		return err
	})
}

func secondsText(seconds int) string {
	if seconds == 0 {
		return ""
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace((time.Duration(seconds) * time.Second).String())
}
