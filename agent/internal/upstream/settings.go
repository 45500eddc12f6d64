package upstream

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/fit"
)

func (i *inspection) obstacle(format string, args ...any) {
	i.Obstacles = append(i.Obstacles, i.source.Address+" "+fmt.Sprintf(format, args...))
}

// allVariables adds fit.NativePassword.
func (c *Conn) allVariables(ctx context.Context) (row, error) {
	variables, err := c.named(ctx, "SHOW GLOBAL VARIABLES")
	if err != nil || flavorOf(variables) != mysql.MySQL {
		return variables, err
	}
	plugin, err := c.one(ctx, "SELECT IF(COUNT(*), 'ON', 'OFF') AS value FROM information_schema.PLUGINS WHERE PLUGIN_NAME = '"+fit.NativePassword+"' AND PLUGIN_STATUS = 'ACTIVE'")
	variables[fit.NativePassword] = plugin["value"]
	return variables, err
}

// readSettings finds the source's settings that the group can take, and names those that it cannot.
func (i *inspection) readSettings(ctx context.Context) error {
	if !i.order.Settings {
		return nil
	}
	theirs, err := i.source.allVariables(ctx)
	if err != nil {
		return err
	}
	ours, err := i.local.allVariables(ctx)
	if err != nil || flavorOf(theirs) != flavorOf(ours) {
		return err
	}
	flavor := string(flavorOf(ours))
	i.Settings, i.OwnSettings = fit.Carried(flavor, theirs), fit.Carried(flavor, ours)
	if err := i.carryTimeZone(ctx); err != nil {
		return err
	}
	var options []string
	for _, d := range fit.Uncarried(flavor, theirs, ours) {
		switch {
		case d.Name == "lower_case_table_names", !i.matters(ctx, d.Name, d.Primary): // judgeSettings has the first
		case d.Refuses:
			options = append(options, d.Name+" = "+strconv.Quote(d.Primary))
		default:
			i.warn("has %s = %q, and this group %q: set it on each server here if the applications need that", d.Name, d.Primary, d.Candidate)
		}
	}
	if len(options) > 0 {
		i.obstacle("has options that change logins or answers, and that no host group can set: put these below [mysqld] in an option file on each server here, "+
			"and run `zeroctl group restart %s`: %s", i.order.HostGroup, strings.Join(options, "; "))
	}
	return nil
}

// matters reports whether the source's value of an option makes a difference to its accounts. It does if those cannot be read.
func (i *inspection) matters(ctx context.Context, name, value string) bool {
	var needs string
	switch {
	case name == fit.NativePassword && value == "ON":
		needs = "plugin = '" + fit.NativePassword + "'"
	case name == "skip_name_resolve" && value == "OFF":
		needs = "Host REGEXP '[a-zA-Z]' AND Host NOT LIKE '%:%' AND Host <> 'localhost' AND User <> 'root'"
	default:
		return name != fit.NativePassword && name != "skip_name_resolve"
	}
	found, err := i.source.rows(ctx, "SELECT 1 FROM mysql.user WHERE User NOT IN ("+ForeignUsers+") AND "+needs+" LIMIT 1")
	return err != nil || len(found) > 0
}

// offsets returns a zone's distances from UTC in January and July, such as +01:00. Both are empty for an unknown zone.
func (c *Conn) offsets(ctx context.Context, zone string) (offsets [2]string, _ error) {
	for n, month := range []string{"01", "07"} {
		at := "CONCAT(YEAR(UTC_DATE()), '-" + month + "-15 12:00:00')"
		r, err := c.one(ctx, fmt.Sprintf("SELECT TIMESTAMPDIFF(MINUTE, %s, CONVERT_TZ(%[1]s, '+00:00', _utf8mb4 X'%x')) AS minutes", at, zone))
		if err != nil || r["minutes"] == "" {
			return [2]string{}, err
		}
		minutes, sign := int(r.number("minutes")), '+'
		if minutes < 0 {
			minutes, sign = -minutes, '-'
		}
		offsets[n] = fmt.Sprintf("%c%02d:%02d", sign, minutes/60, minutes%60)
	}
	return offsets, nil
}

// carryTimeZone replaces the source's time_zone by one that means the same here. SYSTEM is each host's own zone, and a name
// needs the tables that come with the copy.
func (i *inspection) carryTimeZone(ctx context.Context) error {
	const name = "time_zone"
	zone := i.Settings[name]
	theirs, err := i.source.offsets(ctx, zone)
	if err != nil {
		return err
	}
	asWritten, err := i.local.offsets(ctx, zone)
	if err != nil || asWritten == theirs {
		return err
	}
	ours, err := i.local.offsets(ctx, i.OwnSettings[name])
	delete(i.Settings, name)
	switch {
	case err != nil || zone == "SYSTEM" && ours == theirs:
	case zone != "SYSTEM":
		i.warn("has time_zone = %s, which this group gets after the copy, because that brings the time zone tables", zone)
	case theirs[0] == theirs[1]:
		i.Settings[name] = theirs[0]
	default:
		i.obstacle("uses its host's time zone, which is UTC%s in January and UTC%s in July: give each host here that zone with `timedatectl set-timezone`, "+
			"and run `zeroctl group restart %s`", theirs[0], theirs[1], i.order.HostGroup)
	}
	return err
}
