package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
)

// hostFaults are drawn only in a life. The plain server has no part to compare with most of them.
var hostFaults = []*kind{
	{name: "slow-boot", targets: anyServer, timed: true, inject: (*strike).bootSlowly},
	{name: "full-disk", targets: anyHost, timed: true, inject: (*strike).fillDisk},
	{name: "power-cut", timed: true, wholeSite: true, inject: (*strike).cutAllPower},
	{name: "kill-keeper", targets: anyHost, bound: besidePlain, steady: true, inject: killDaemon("zerokeeper")},
	{name: "kill-proxy", targets: anyServer, bound: besidePlain, steady: true, inject: killDaemon("zeroproxy")},
	{name: "kill-agent", targets: anyServer, bound: besidePlain, inject: killDaemon("zeroagent")},
	{name: "damaged-mark", targets: []target{atReplica}, bound: besidePlain, steady: true, inject: (*strike).damageMark},
	{name: "mistyped", targets: anyServer, bound: besidePlain, steady: true, inject: (*strike).restartWithMistake, undo: undoMistake},
}

// bootSlowly holds the server's start back once, for two seconds more than twice the trouble's length.
func (k *strike) bootSlowly(ctx context.Context) error {
	delay := 2 * (k.trouble.length + time.Second)
	err := k.onStruck(ctx, fmt.Sprintf(`install -D -m 644 /dev/stdin /etc/systemd/system/%s.service.d/slow.conf <<'END'
[Service]
ExecStartPre=+/bin/sh -c 'if rm /var/lib/boots-slowly 2>/dev/null; then sleep %.0f; fi'
END
touch /var/lib/boots-slowly`, k.flavor, delay.Seconds()))
	if err != nil {
		return err
	}
	return errors.Join(k.lab.CutPower(k.struck...), k.powerOn(ctx, k.struck...), sleep(ctx, delay))
}

// fillDisk lasts three times the trouble's length, so that zero's checks of the disks see it.
func (k *strike) fillDisk(ctx context.Context) error {
	return k.breakDisks(ctx, fault.DiskFull, 3*k.trouble.length)
}

func (k *strike) cutAllPower(ctx context.Context) error {
	return errors.Join(k.lab.CutPower(k.hosts...), sleep(ctx, k.trouble.length), k.powerOn(ctx, k.hosts...))
}

func killDaemon(unit string) func(*strike, context.Context) error {
	return func(k *strike, ctx context.Context) error {
		return k.onStruck(ctx, "systemctl kill --kill-whom=main --signal=KILL "+unit)
	}
}

// damageMark leaves the file that a crash of the host may leave, while the server keeps running.
func (k *strike) damageMark(ctx context.Context) error {
	return k.onStruck(ctx, `agent=$(systemctl show --value -p MainPID zeroagent); [ $agent != 0 ]
		kill -STOP $agent; trap 'kill -KILL $agent' EXIT
		head -c 40 /dev/zero >/var/lib/zero/agent/received.json`)
}

// The mistake is in the one line that a hand-over reads.
const (
	makeMistake = "sed -i 's/^data: /data: [/' /etc/zero/zeroagent.yaml"
	undoMistake = `sed -i "s/^data: \[*/data: /" /etc/zero/zeroagent.yaml`
)

func (k *strike) restartWithMistake(ctx context.Context) error {
	return k.onStruck(ctx, makeMistake+"; grep '^data: .' /etc/zero/zeroagent.yaml; trap '"+undoMistake+"' EXIT; systemctl restart "+k.flavor)
}
