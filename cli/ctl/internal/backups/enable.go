//go:build linux && !portable

package backups

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/configs"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/retention"
	"github.com/zerokeeper/zero/cli/internal/storage"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

// policyWait bounds the check of a policy, and the wait until the agents follow it.
const policyWait = 90 * time.Second

// policyEditor changes a host group's backup policy.
type policyEditor struct {
	configs.Editor
	keyFile                string
	onHosts, force, noWait bool
	confirmed              time.Duration // --retention-confirmed

	group   string
	text    string // of the live configuration
	before  api.BackupPolicy
	values  map[string]string // the keys to change
	created []string          // secrets that no configuration names yet
}

// enabledPolicy is the JSON of "zeroctl backup enable".
type enabledPolicy struct {
	Changed bool                `json:"changed"`
	Policy  api.BackupPolicy    `json:"policy"`
	Servers []api.BackupVerdict `json:"servers"`
	Backup  *api.Task           `json:"backup,omitempty"`

	Unconfirmed bool `json:"unconfirmedRetention,omitempty"`
}

func enableCommand(a *app.App) *cobra.Command {
	e := &policyEditor{Editor: configs.Editor{App: a}}
	keys := policyFlags()
	cmd := &cobra.Command{
		Use: "enable GROUP", Short: "Turn on archive, full backups, retention, purging and restore tests", Args: command.OneName,
		Long: `Checks that all agents can write to one and the same repository, stores the policy in the
configuration, and takes the first full backup. No agent restarts. Run it again to change
a setting or a key: what you leave out stays as it is.`,
		Example: "  zeroctl backup enable orders --storage /mnt/backups\n  zeroctl backup enable orders --retention 30d --key-file /etc/zero/backup.key",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := e.load(cmd.Context(), args[0]); err != nil {
				return err
			}
			keys.VisitAll(func(f *pflag.Flag) {
				if f.Changed {
					e.values[strings.ReplaceAll(strings.TrimSuffix(f.Name, "-ref"), "-", "_")] = f.Value.String()
				}
			})
			readTimesOfDay(e.values)
			return e.enable(cmd.Context())
		},
	}
	f := cmd.Flags()
	f.AddFlagSet(keys)
	f.StringVar(&e.keyFile, "key-file", "", "encrypt with the private key in this `file`, which is created if it is missing")
	f.BoolVar(&e.onHosts, "on-hosts", false, "each agent reads the references on its own host, and the keepers carry no secret")
	f.BoolVar(&e.force, "force", false, "go on although some servers fail the check; they get the policy once they pass it")
	f.BoolVar(&e.Yes, "yes", false, "shorten the retention without asking")
	f.DurationVar(&e.confirmed, "retention-confirmed", 0, "repeat a new retention below one day here, or it deletes nothing")
	f.BoolVar(&e.noWait, "no-wait", false, "do not wait for the end of a full backup")
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}

// policyFlags are named after the keys of the section, whose parser judges their values.
func policyFlags() *pflag.FlagSet {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(storage.Settings).CommandFlags().VisitAll(func(flag *pflag.Flag) {
		if !strings.HasSuffix(flag.Name, "-ref") && flag.Name != "s3-versions-at" {
			f.AddFlag(flag)
		}
	})
	f.String("s3-secret-key-ref", "", "`reference` to the secret of the access key: ${file:/path} or ${env:NAME}")
	f.String("recipients", "", "public `keys` to encrypt to, with commas between them; none ends the encryption")
	f.String("identity-ref", "", "`reference` to a private key of --recipients, for restore tests")
	for _, key := range conf.Schema() {
		if name, inside := strings.CutPrefix(key.Path, "host_groups[].backup."); inside && key.Kind == conf.KindDuration {
			f.String(strings.ReplaceAll(name, "_", "-"), "", fmt.Sprintf("%s (default %s)", scheduleUsage[name], inDays(key.Default)))
		}
	}
	return f
}

// inDays writes a duration of several whole days as days, and returns any other text unchanged.
func inDays(duration string) string {
	const day = 24 * time.Hour
	if d, err := time.ParseDuration(duration); err == nil && d > day && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return duration
}

var scheduleUsage = map[string]string{
	"every":        "`time` between full backups",
	"offset":       "`time` after midnight UTC of a daily backup, as 3h or 03:00",
	"retention":    "`time` for which restores stay possible, such as 30d; 0 deletes nothing",
	"drill_every":  "`time` between restore tests; 0 runs none",
	"drill_offset": "`time` after midnight UTC of a daily restore test, as 5h or 05:00",
	"purge_after":  "`age` at which archived binary logs leave the servers; 0 purges nothing",
}

func (e *policyEditor) load(ctx context.Context, group string) error {
	groups, err := lookup.Groups(ctx, e.App, group)
	if err != nil || len(groups) == 0 {
		return cmp.Or(err, lookup.NoSuchGroup(group))
	}
	e.group, e.Cluster, e.values = group, groups[0].Cluster, map[string]string{"enabled": ""}
	live, _, err := e.Live(ctx)
	if err == nil {
		e.text = live.Content
		e.before, err = policyIn(e.text, group)
	}
	return err
}

func (e *policyEditor) enable(ctx context.Context) (err error) {
	defer e.dropSecrets(ctx)
	var result enabledPolicy
	if result.Policy, err = e.draft(ctx); err != nil {
		return err
	}
	edit := confedit.SetBackup(e.group, e.values)
	confirmed, kept, err := e.ReviewPolicy(ctx, "this command", e.group, edit, e.confirmed)
	if err != nil {
		return err
	}
	if former, stays := kept[e.group]; stays {
		result.Policy.Retention, e.values["retention"] = former, former.String()
		edit = confedit.SetBackup(e.group, e.values)
	}
	checked, passed, err := e.check(ctx, result.Policy)
	if err != nil {
		return err
	}
	if confirmed {
		checked.ID = cmp.Or(checked.ConfirmedID, checked.ID)
	}
	result.Unconfirmed = !confirmed && checked.ConfirmedID != ""
	e.created, result.Servers = nil, checked.Servers // even a push that fails here may have been stored
	e.Yes = true                                     // the flags ask for the new keys, and the former private keys are carried along
	if result.Changed, err = e.Apply(ctx, "backup enable "+e.group, edit); err != nil {
		return err
	}
	if err := e.await(ctx, checked.ID, passed); err != nil {
		return err
	}
	if result.Backup, err = e.firstBackup(ctx, result.Policy); err != nil {
		err = exit.Failedf(api.Common, "the policy is on, but has no full backup yet, so run this command again: %v", err)
	}
	return e.App.Printer.Answer(printer.Output{JSON: result, Err: err, Text: func(t *text.Writer) { e.show(t, result, passed) }})
}

// draft returns the policy that the flags give, and stores its secrets.
func (e *policyEditor) draft(ctx context.Context) (p api.BackupPolicy, _ error) {
	v := e.values
	drop := func(keys ...string) {
		for _, key := range keys {
			if _, given := v[key]; !given {
				v[key] = ""
			}
		}
	}
	switch {
	case v["storage"] == "" && e.before.Storage == "":
		return p, exit.Usagef("--storage is missing: name a directory that all hosts share, or s3://BUCKET/PREFIX")
	case e.keyFile != "" && (e.onHosts || v["identity"] != ""):
		return p, exit.Usagef("--key-file gives the keepers the private key, so it takes neither --on-hosts nor --identity-ref")
	case strings.Contains(v["recipients"], "age1") && e.keyFile+v["identity"]+v["drill_every"]+e.before.Identity == "" && (e.before.Storage == "" || e.before.DrillEvery > 0):
		return p, exit.Usagef("restore tests need a private key of --recipients: give --identity-ref, or --drill-every 0")
	case strings.HasPrefix(v["storage"], "/"):
		drop("s3_endpoint", "s3_region", "s3_virtual_host", "s3_ca", "s3_access_key_id", "s3_secret_key", "s3_credentials", "s3_credentials_from")
	case v["s3_credentials"] != "":
		drop("s3_access_key_id", "s3_secret_key", "s3_credentials_from")
	case v["s3_access_key_id"] != "":
		drop("s3_credentials", "s3_credentials_from")
	}
	if ref := v["s3_secret_key"]; ref != "" && !e.onHosts {
		secret, err := input.Secret(e.App, "s3-secret-key-ref", ref)
		if err == nil {
			err = e.carry(ctx, "s3_secret_key", e.before.S3SecretKey, secret)
		}
		if err != nil {
			return p, err
		}
	}
	if e.keyFile != "" || v["identity"] != "" && !e.onHosts {
		if err := e.carryKeys(ctx); err != nil {
			return p, err
		}
	}
	text, err := confedit.SetBackup(e.group, v)(e.text)
	if err != nil {
		return p, exit.BadInputf("%w", err)
	}
	return policyIn(text, e.group)
}

// carryKeys adds the given private keys to those of the policy, because older backups still need theirs.
func (e *policyEditor) carryKeys(ctx context.Context) (err error) {
	var keys *crypt.Keys
	if e.keyFile != "" {
		if keys, err = keysOfFile(e.keyFile); err != nil {
			return exit.BadInputf("--key-file: %w", err)
		}
		e.values["recipients"] = strings.Join(append(keys.Public(), strings.Fields(e.values["recipients"])...), ",")
	} else {
		text, err := storage.ReadIdentities(e.values["identity"], e.App.Streams.LookupEnv)
		if err == nil {
			keys, err = keys.With(text)
		}
		if err != nil {
			return exit.BadInputf("--identity-ref: %w", err)
		}
	}
	if name := api.BackupSecret(e.before.Identity); name != "" {
		former, err := readSecret(ctx, e.App.Conn.Read, name)
		if err == nil {
			keys, err = keys.With(former)
		}
		if code := exit.APICode(err); err != nil && code != api.KeyMissing && code != api.Conflict { // a lost CA has taken the former keys along
			return err
		}
	}
	return e.carry(ctx, "identity", e.before.Identity, keys.Identities())
}

// carry has the keepers hold a secret, and points a key at it. An unchanged value keeps its name.
func (e *policyEditor) carry(ctx context.Context, key, former, value string) error {
	if name := api.BackupSecret(former); name != "" {
		if stored, err := readSecret(ctx, e.App.Conn.Read, name); err == nil && stored == value {
			e.values[key] = former
			return nil
		}
	}
	name := api.BackupSecretPrefix + e.group + "." + key + "." + strings.ToLower(rand.Text()[:8])
	if err := e.App.Conn.Write(ctx, 0, api.SecretCreate, api.Secret{Name: name, Value: value}, nil); err != nil {
		return fmt.Errorf("the keepers did not take the secret (without zero's own CA, put it on each host and use --on-hosts): %w", err)
	}
	e.created, e.values[key] = append(e.created, name), "${secret:"+name+"}"
	return nil
}

func (e *policyEditor) dropSecrets(ctx context.Context) {
	for _, name := range e.created {
		if err := e.App.Conn.Write(context.WithoutCancel(ctx), 0, api.SecretDelete, api.SecretRequest{Name: name}, nil); err != nil {
			e.App.Printer.Warn("an unused secret stays until `zeroctl secret delete %s`: %v", name, err)
		}
	}
}

// check has the agents try the policy, and returns the servers that have passed.
func (e *policyEditor) check(ctx context.Context, p api.BackupPolicy) (answer api.BackupCheckAnswer, passed []string, _ error) {
	if err := e.App.Conn.Write(ctx, policyWait, api.BackupCheck, p, &answer); err != nil {
		return answer, nil, err
	}
	var problems []string
	for _, v := range answer.Servers {
		for _, note := range v.Notes {
			e.App.Printer.Warn("%s: %s", v.Address, note)
		}
		if v.Problem == "" {
			passed = append(passed, v.Address)
		} else {
			problems = append(problems, v.Address+": "+v.Problem)
		}
	}
	if len(passed) == 0 || len(problems) > 0 && !e.force {
		if len(passed) > 0 {
			problems = append(problems, "--force goes on with the other servers")
		}
		return answer, nil, &exit.Error{Code: exit.Refused, API: api.TaskRefused, Err: fmt.Errorf("the check failed, and the policy is unchanged:\n  %s", strings.Join(problems, "\n  "))}
	}
	for _, problem := range problems {
		e.App.Printer.Warn("%s", problem)
	}
	return answer, passed, nil
}

// await waits until the servers' agents follow a policy; nil means all that answer. An agent first finishes its full backup.
func (e *policyEditor) await(ctx context.Context, id string, servers []string) error {
	for deadline := time.Now().Add(policyWait); wait.Sleep(ctx, printer.ProgressEvery); {
		groups, err := lookup.Groups(ctx, e.App, e.group)
		if err != nil || len(groups) == 0 {
			return cmp.Or(err, lookup.NoSuchGroup(e.group))
		}
		var late []string
		for _, d := range groups[0].Datasources {
			if d.BackupPolicy != id && (slices.Contains(servers, d.Address) || servers == nil && d.BackupPolicy != "") {
				late = append(late, d.Address)
			}
		}
		if len(late) == 0 {
			return nil
		}
		switch task, err := e.lastBackup(ctx); {
		case err != nil:
			return err
		case task.State == api.TaskRunning && slices.Equal(late, []string{task.Address}):
			e.App.Printer.Warn("%s takes the policy when its full backup has ended", task.Address)
			if e.noWait {
				return nil
			}
			if err := tasks.Follow(ctx, e.App, &task); err != nil {
				return err
			}
			deadline = time.Now().Add(policyWait)
		case time.Now().After(deadline):
			return exit.Failedf(api.OutcomeUnknown, "the policy is stored, but the agents of %s do not follow it yet: see `zeroctl status`", strings.Join(late, ", "))
		}
	}
	return ctx.Err()
}

func (e *policyEditor) lastBackup(ctx context.Context) (api.Task, error) {
	var answer api.TaskListAnswer
	err := e.App.Conn.Read(ctx, api.TaskList, api.TaskListRequest{HostGroup: e.group, Kind: api.TaskBackup, Page: api.Page{Limit: 1}}, &answer)
	if len(answer.Tasks) == 0 {
		return api.Task{}, err
	}
	return answer.Tasks[0], err
}

// firstBackup takes a full backup, unless the last one serves the new policy too.
func (e *policyEditor) firstBackup(ctx context.Context, p api.BackupPolicy) (*api.Task, error) {
	task, err := e.lastBackup(ctx)
	old := e.before
	same := old.Enabled && old.Storage == p.Storage && old.S3Endpoint == p.S3Endpoint && old.Recipients == p.Recipients
	if err != nil || same && task.State == api.TaskDone {
		return nil, err
	}
	if task.State != api.TaskRunning {
		task = api.Task{}
		if err := e.App.Conn.Write(ctx, 0, api.BackupCreate, api.BackupCreateRequest{HostGroup: e.group}, &task); err != nil {
			return nil, err
		}
	}
	if !e.noWait {
		if err = tasks.Follow(ctx, e.App, &task); err == nil && task.State != api.TaskDone {
			err = fmt.Errorf("the backup of %s ended as %s %s", task.Address, task.State, tasks.Text(task))
		}
	}
	return &task, err
}

func (e *policyEditor) show(t *text.Writer, r enabledPolicy, passed []string) {
	p, first, encryption := r.Policy, "", "off"
	if b := r.Backup; b != nil {
		first = fmt.Sprintf("%s on %s, %s", b.State, b.Address, tasks.Text(*b))
	}
	if p.Recipients != "" && p.Recipients != crypt.None {
		encryption = "to " + p.Recipients
	}
	kept := cmp.Or(periodText("for", p.Retention), "for ever")
	if r.Unconfirmed {
		kept = "for ever, until --retention-confirmed repeats " + retention.Words(p.Retention)
	}
	t.Fields("repository", p.Storage, "archived by", strings.Join(passed, ", "), "encryption", encryption,
		"full backups", scheduleText(p.Every, p.Offset), "kept", kept,
		"restore tests", scheduleText(p.DrillEvery, p.DrillOffset), "binary logs", cmp.Or(periodText("purged after", p.PurgeAfter), "not purged"), "first backup", first)
	if e.keyFile != "" {
		t.Line("Copy %s to a place outside this site. If the site is lost, nothing else opens the backups.", e.keyFile)
	}
	if e.values["s3_secret_key"] != "" {
		t.Line("Keep credentials for %s outside this site too.", p.Storage)
	}
}

// periodText is empty for 0.
func periodText(before string, d time.Duration) string {
	if d == 0 {
		return ""
	}
	return before + " " + retention.Words(d)
}

// readTimesOfDay turns the offsets that are written as scheduleText prints them into durations.
func readTimesOfDay(values map[string]string) {
	for _, key := range []string{"offset", "drill_offset"} {
		for _, layout := range []string{"15:04", time.TimeOnly} {
			if at, err := time.Parse(layout, strings.TrimSuffix(values[key], " UTC")); err == nil {
				values[key] = at.Sub(at.Truncate(24 * time.Hour)).String()
			}
		}
	}
}

func scheduleText(every, offset time.Duration) string {
	if every == 24*time.Hour {
		return "daily at " + strings.TrimSuffix(time.Time{}.Add(offset).Format(time.TimeOnly), ":00") + " UTC"
	}
	return cmp.Or(periodText("every", every), "off")
}

func disableCommand(a *app.App) *cobra.Command {
	e := &policyEditor{Editor: configs.Editor{App: a}}
	cmd := &cobra.Command{
		Use: "disable GROUP", Short: "Turn off what backup enable has turned on", Args: command.OneName,
		Long: `The agents stop archiving, backing up, purging and testing, unless their own settings ask
for that. Nothing is deleted, restores still find the repository, and "backup enable GROUP" resumes.`,
		Example: "  zeroctl backup disable orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if err := e.load(ctx, args[0]); err != nil {
				return err
			}
			if e.before.Storage == "" {
				return e.Report(false, "Host group "+e.group+" has no backup policy. An agent with its own --backup-storage goes on.")
			}
			changed, err := e.Apply(ctx, "backup disable "+e.group, confedit.SetBackup(e.group, map[string]string{"enabled": "false"}))
			if err == nil {
				err = e.await(ctx, api.NoBackupPolicy, nil)
			}
			if err != nil {
				return err
			}
			return e.Report(changed, fmt.Sprintf("The backup policy of %s is off, and its backups stay in %s. Only the servers' own expiry purges binary logs now.", e.group, e.before.Storage))
		},
	}
	complete.Arg(a, cmd, lookup.GroupNames)
	return cmd
}
