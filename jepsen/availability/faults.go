package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	lossShare    = 0.2
	crashesInRow = 3
	// lastRequests are two for each proxy.
	lastRequests = 6
	// hostAbsence is added to the length of lost-host, so that the host outstays every gap.
	hostAbsence = longestSeconds * time.Second
)

// disturb breaks links for the trouble's length. The fleet's links to the application break a moment after the others, so that a commit waits
// for its replica, as one always does on a busy primary. With the lab's few requests that would be chance, and an idle primary is easy to fence.
func (k *strike) disturb(ctx context.Context, f linkFault) error {
	end := time.Now().Add(k.trouble.length)
	if k.zero {
		if err := errors.Join(k.network.set(k, f.amongServers), sleep(ctx, lastRequests*k.app.every)); err != nil {
			return err
		}
	}
	if err := k.network.set(k, f); err != nil {
		return err
	}
	return errors.Join(sleep(ctx, time.Until(end)), k.network.set(k, nil))
}

func (k *strike) gapLink(ctx context.Context) error {
	if len(k.struck) == 0 {
		return sleep(ctx, k.trouble.length)
	}
	return k.disturb(ctx, between(k.at.primary, k.struck[0]))
}

func (k *strike) gapHost(ctx context.Context) error { return k.disturb(ctx, around(1, k.struck...)) }

func (k *strike) gapReplicas(ctx context.Context) error {
	return k.disturb(ctx, around(1, k.at.replicas...))
}

func (k *strike) gapAll(ctx context.Context) error { return k.disturb(ctx, around(1, k.hosts...)) }

func (k *strike) losePackets(ctx context.Context) error {
	return k.disturb(ctx, around(lossShare, k.struck...))
}

// pauseHost also cuts the host's links, because a paused virtual machine acknowledges no packet.
func (k *strike) pauseHost(ctx context.Context) error {
	return errors.Join(k.lab.Pause(k.struck...), k.gapHost(ctx), k.lab.Resume(k.struck...))
}

func (k *strike) stallDisk(ctx context.Context) error {
	return k.breakDisks(ctx, fault.DiskHung, k.trouble.length)
}

func (k *strike) breakDisks(ctx context.Context, how fault.DiskFault, length time.Duration) error {
	err := each(k.struck, func(host string) error { return k.disks[host].Break(how) })
	return errors.Join(err, sleep(ctx, length), each(k.struck, func(host string) error { return k.disks[host].Heal() }))
}

func (k *strike) stallAllDisks(ctx context.Context) error {
	k.struck = k.hosts
	return k.stallDisk(ctx)
}

func (k *strike) loseHost(ctx context.Context) error {
	return errors.Join(k.lab.CutPower(k.struck...), sleep(ctx, hostAbsence+k.trouble.length), k.powerOn(ctx, k.struck...))
}

func (k *strike) onStruck(ctx context.Context, script string) error {
	return each(k.struck, func(host string) error { return k.do(ctx, host, script) })
}

func restartDaemon(unit string) func(*strike, context.Context) error {
	return func(k *strike, ctx context.Context) error {
		if !k.zero {
			return nil
		}
		return k.onStruck(ctx, "systemctl restart "+unit)
	}
}

func (k *strike) restartServer(ctx context.Context) error {
	return k.onStruck(ctx, "systemctl restart "+k.flavor)
}

// crash leaves the next start to systemd, on both sides.
func (k *strike) crash(ctx context.Context) error {
	k.crashes += len(k.struck)
	return k.onStruck(ctx, "systemctl kill --kill-whom=main --signal=KILL "+k.flavor)
}

// crashReplicasInTurn kills the second replica as soon as the first answers again. Writes then wait from that replica's start
// until it acknowledges.
func (k *strike) crashReplicasInTurn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	for _, host := range k.at.replicas {
		k.struck = []string{host}
		if err := k.crash(ctx); err != nil {
			return err
		}
		err := testkit.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error { return k.execOn(ctx, host, "DO 1") })
		if err != nil {
			return fmt.Errorf("wait for the start of %s: %w", host, err)
		}
		k.cost.note("%s answered again %.1f s after the trouble began", host, time.Since(k.began).Seconds())
	}
	return nil
}

// crashesInARow kills whichever server is the primary, as soon as writes have resumed.
func (k *strike) crashesInARow(ctx context.Context) error {
	for {
		if err := k.crash(ctx); err != nil || k.crashes == crashesInRow {
			return err
		}
		for dead := time.Now().Add(time.Second); !k.app.wroteSince(dead); {
			if time.Since(dead) > k.patience {
				k.cost.note("writes did not resume after crash %d, so the others were left out", k.crashes)
				return nil
			}
			if err := sleep(ctx, lookEvery); err != nil {
				return err
			}
		}
		now, err := k.roles(ctx)
		if err != nil {
			return err
		}
		k.struck = []string{now.primary}
	}
}
