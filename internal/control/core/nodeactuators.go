package core

import (
	"maps"
	"slices"

	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// WarnOfActuators returns a warning if standbys have other actuators than this control plane, and otherwise "".
// It compares the actuator with the given name, or all of them if the name is "".
func (c *Core) WarnOfActuators(name string) string {
	own := driver.Digests(c.Cfg.Actuators)
	var standbys, differing []string
	for _, n := range c.Cfg.Nodes() {
		if n.Actuators == nil {
			continue
		}
		names := []string{name}
		if name == "" {
			names = slices.Concat(slices.Collect(maps.Keys(own)), slices.Collect(maps.Keys(n.Actuators)))
		}
		for _, one := range names {
			if own[one] != n.Actuators[one] {
				standbys = slicesx.AppendUnique(standbys, n.Name)
				differing = append(differing, one)
			}
		}
	}
	if len(differing) == 0 {
		return ""
	}
	return "The leader and the standby " + words.Few(standbys, 3) + " have different actuators (" + words.Few(slicesx.SortUnique(differing), 5) +
		"), so Andon may not keep a target disabled after a failover. Give all control planes the same control.actuators, and restart them."
}
