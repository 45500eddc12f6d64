package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// tryService publishes a keeper's HTTP port as a service. It then tries the shell line that serviceHelp prints.
func (d *demo) tryService(ctx context.Context) error {
	ports, err := d.fleet.FreePorts(1)
	if err != nil {
		return err
	}
	local := fmt.Sprint("127.0.0.1:", ports[0])
	node, err := stage.StartNode(ctx, d.fleet, "n1")
	if err != nil {
		return err
	}
	ref, err := d.fleet.Secret("service", rand.Text())
	if err != nil {
		return err
	}
	if err := d.stage.Zeroctl(ctx, nil, "service", "put", "keeper", "--host", d.stage.Keepers[0].HTTP(), "--token-ref", ref); err != nil {
		return err
	}
	bin, err := d.fleet.BinDir(ctx)
	if err != nil {
		return err
	}
	d.dialArgs = fmt.Sprintf("service dial keeper --proxy %s --token-ref '%s' --listen %s", node.Addr, ref, local)
	d.dialURL = "http://" + local + "/readyz"
	dial, err := d.fleet.NewProc(fleet.ProcConfig{
		Name: "dial", Path: "sh", Args: []string{"-c", `exec "$0" ` + d.dialArgs, filepath.Join(bin, "zeroctl")}, Env: d.settings(),
	})
	if err != nil {
		return err
	}
	if err := dial.Start(ctx); err != nil {
		return err
	}
	if err := errors.Join(dial.WaitHTTP(ctx, d.dialURL, fleet.StatusOK), dial.Stop(ctx)); err != nil {
		return fmt.Errorf("zeroctl %s: %w", d.dialArgs, err)
	}
	d.say("a keeper's HTTP port answered through the traffic proxy: zeroctl %s", d.dialArgs)
	return nil
}

func (d *demo) serviceHelp(w io.Writer) {
	fmt.Fprintf(w, "\nThe traffic proxy serves a keeper's HTTP port:\n\n  bin/zeroctl %s &\n  curl -s --retry 3 --retry-connrefused %s\n", d.dialArgs, d.dialURL)
}
