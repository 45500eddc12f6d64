package ctl

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/api"
)

// trustCommand is "zeroctl trust".
func (a *app) trustCommand() *cobra.Command {
	return group("trust", "Identities, and whom the fleet lets in",
		a.trustInitCommand(), a.trustStatusCommand(), a.trustListCommand(),
		a.trustTokenCommand(), trustStandingCommand(a), a.trustRevokeCommand(), trustUnbarCommand(a), a.trustWithdrawCommand(),
		a.trustRequestCommand(), a.trustIssueCommand(), a.trustAcceptCommand(),
		a.trustRenewCommand(), a.trustRotateKeysCommand(), a.trustRotateCACommand(), a.trustRotationCommand(),
		a.trustCloseCommand(), a.trustReopenCommand(), a.trustAllowCommand(),
	)
}

// needIdentity refuses a command that changes the trust, unless zeroctl presents a certificate.
func (a *app) needIdentity() error {
	if _, err := a.connect(); err != nil {
		return err
	}
	switch {
	case len(a.plainKeepers) > 0:
		return api.Errorf(api.PlainRefused, "this command needs TLS: upgrade the keepers at %s, and copy zerokeeper.join into their /etc/zero",
			strings.Join(a.plainKeepers, ", "))
	case a.network.Trust == nil:
		return api.Errorf(api.PlainRefused, `this command needs an operator's identity: give --identity; a fleet without one begins with "zeroctl trust init"`)
	}
	return nil
}

// writeTrust sends a change of the trust.
func (a *app) writeTrust(ctx context.Context, name string, in, out any) error {
	if err := a.needIdentity(); err != nil {
		return err
	}
	return a.write(ctx, confirmWait, name, in, out)
}
