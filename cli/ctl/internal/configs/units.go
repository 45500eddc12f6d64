package configs

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// checkFileUnits is conf.CheckUnits for an operator's file. It calls the keepers only about a value that it would refuse, and then
// admits what the live version has, and the unchanged text of any version.
func checkFileUnits(ctx context.Context, a *app.App, file *conf.Config) error {
	refusal := conf.CheckUnits(new(conf.Config), file)
	if refusal == nil {
		return nil
	}
	live, err := Version(ctx, a, api.ConfigShowRequest{Cluster: file.Name})
	var versions []api.ConfigInfo
	if err == nil {
		versions, err = listConfigs(ctx, a, file.Name, 0)
	}
	switch {
	case err != nil && exit.APICode(err) == api.KeyMissing:
		return refusal
	case err != nil:
		a.Printer.Warn("a value without its unit passes only if it is stored already, and the keepers do not say so: %v", err)
		return refusal
	case slices.ContainsFunc(versions, func(v api.ConfigInfo) bool { return v.Digest == file.Digest() }):
		return nil
	}
	was, err := parseStored(live)
	if err != nil {
		return refusal // nothing shows that the value is stored
	}
	return conf.CheckUnits(was, file)
}

// checkEditUnits is conf.CheckUnits for a command's edit, whose operator has seen no lines.
func checkEditUnits(was, next *conf.Config) error {
	wrong, refused := errors.AsType[*conf.Errors](conf.CheckUnits(was, next))
	if !refused {
		return nil
	}
	var reasons []string
	for _, issue := range wrong.Issues {
		reasons = append(reasons, issue.Path[strings.LastIndex(issue.Path, ".")+1:]+": "+issue.Msg)
	}
	return exit.BadInputf("nothing was changed: %s", strings.Join(reasons, "; "))
}
