package main

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/nodeflags"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/proxy/node"
)

// frameOptions are the flags of services and tunnels.
type frameOptions struct {
	listen          []string
	advertise       string
	sectionsFrom    []string
	allowTargets    []string
	enrolKeyRef     daemon.Secret
	registerRate    int
	registerAnybody bool
	savedServices   bool
	visitors        nodeflags.Visitors

	// validate sets these.
	sectionSources, targets []netip.Prefix
	enrolKey                string
}

func (o *frameOptions) flags() []settings.Flag {
	o.sectionsFrom, o.registerRate = []string{"127.0.0.0/8", "::1"}, node.DefaultRegisterRate
	return append([]settings.Flag{
		{Name: "frame-listen", Value: &o.listen, Arg: "host:port,…", Usage: "listen addresses for services and tunnels, usually port 4885 (default: off)"},
		{Name: "frame-advertise", Value: &o.advertise, Arg: "host:port", Usage: "address at which tunnel clients and other nodes reach this node (default: the first of --frame-listen)"},
		{Name: "frame-sections-from", Value: &o.sectionsFrom, Arg: "network,…", Usage: "sources that may update and query key-value entries (op 0) at --frame-listen, or none"},
		{Name: "allow-targets", Value: &o.allowTargets, Arg: "network,…", Usage: "networks in which services may reach loopback, link-local and metadata addresses, and the cluster's own ports"},
		{Name: "saved-services", Value: &o.savedServices, Former: "true", Usage: "after a restart without keepers, serve the services and tokens of the last run; false waits for a leader, and so misses no revocation"},
		{Name: "enrol-key-ref", Value: &o.enrolKeyRef, Arg: "reference", Usage: "key that lets a tunnel client register without a join token: ${file:/path} or ${env:NAME} (default: anybody may register, unless mTLS is required)"},
		{Name: "register-anybody", Value: &o.registerAnybody, Usage: "without --enrol-key-ref, let anybody register a tunnel client even with mTLS required"},
		{Name: "register-rate", Value: &o.registerRate, Arg: "number", Usage: "registrations of tunnel clients per minute from one source"},
	}, o.visitors.Flags()...)
}

func (o *frameOptions) validate(dev bool) (err error) {
	if err := o.visitors.Validate(o.listen); err != nil {
		return err
	}
	if len(o.listen) == 0 {
		if o.advertise != "" || len(o.allowTargets) > 0 || o.enrolKeyRef.Given() {
			return errors.New("--frame-advertise, --allow-targets and --enrol-key-ref have no effect without --frame-listen")
		}
		return nil
	}
	if err := nodeflags.CheckAddresses(o.listen, o.advertise); err != nil {
		return err
	}
	if len(o.sectionsFrom) != 1 || o.sectionsFrom[0] != "none" {
		if o.sectionSources, err = mysql.ParseNetworks(o.sectionsFrom); err != nil {
			return fmt.Errorf("--frame-sections-from: %w", err)
		}
	}
	if o.targets, err = mysql.ParseNetworks(o.allowTargets); err != nil {
		return fmt.Errorf("--allow-targets: %w", err)
	}
	if o.registerRate <= 0 {
		return errors.New("--register-rate must be above 0")
	}
	if o.enrolKeyRef.Given() {
		key, err := o.enrolKeyRef.Resolve(dev)
		if err != nil {
			return fmt.Errorf("--enrol-key-ref: %w", err)
		}
		if o.enrolKey = key.Reveal(); o.enrolKey == "" {
			return errors.New("--enrol-key-ref: the key is empty")
		}
	}
	return nil
}
