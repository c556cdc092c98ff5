//go:build slow

package outside

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// A fleetEvent happens to the whole installation, between two phases of its histories.
type fleetEvent struct {
	name  string
	store string // sqlite or postgres, if the event needs one of them
	pods  bool   // It needs gateways that join with the join secret.

	begin func(in *installation) error
	end   func(in *installation) error // runs after the next phase, and may be nil
}

var fleetEvents = []*fleetEvent{
	{
		name:  "a gateway restarts",
		begin: func(in *installation) error { return in.restartGateway(0, syscall.SIGTERM, "enforce") },
	},
	{
		name: "a rolling update replaces every gateway", pods: true,
		begin: (*installation).replaceInTurn,
	},
	{
		name: "a gateway is cut off until it is stale", store: "sqlite",
		begin: func(in *installation) error {
			in.setCut(in.gateways[0].name, true)
			return in.awaitStale(in.gateways[0].name)
		},
		end: (*installation).reconnectAll,
	},
	{
		name: "the leader hands over", store: "postgres",
		begin: func(in *installation) error { return in.changeLeader(syscall.SIGTERM) },
	},
	{
		name:  "a gateway observes",
		begin: func(in *installation) error { return in.restartGateway(0, syscall.SIGTERM, "observe") },
		end:   func(in *installation) error { return in.restartGateway(0, syscall.SIGTERM, "enforce") },
	},
	{
		name: "all gateways are replaced at once", pods: true,
		begin: (*installation).replaceAtOnce,
	},
	{
		name: "the bus drops", store: "sqlite",
		begin: func(in *installation) error {
			for _, g := range in.gateways {
				in.setCut(g.name, true)
			}
			return nil
		},
		end: (*installation).reconnectAll,
	},
	{
		name:  "a gateway crashes and restarts",
		begin: func(in *installation) error { return in.restartGateway(0, os.Kill, "enforce") },
	},
	{
		name: "the leader is killed", store: "postgres",
		begin: func(in *installation) error { return in.changeLeader(os.Kill) },
	},
	{
		name:  "all gateways observe",
		begin: func(in *installation) error { return in.restartAll("observe") },
		end:   func(in *installation) error { return in.restartAll("enforce") },
	},
	{
		name: "a gateway is killed, removed and replaced", store: "sqlite", pods: true,
		begin: (*installation).replaceKilled,
	},
	{
		name: "the only control plane crashes and restarts", store: "sqlite",
		begin: func(in *installation) error {
			if err := in.controls[0].stop(os.Kill); err != nil {
				return err
			}
			if err := in.startControlPlane(in.controls[0]); err != nil {
				return err
			}
			return in.awaitReconnection()
		},
	},
	{
		name: "a gateway is frozen until it is stale", store: "sqlite",
		begin: (*installation).freezeGateway,
	},
	{
		name: "the leader is frozen until its standby leads", store: "postgres",
		begin: (*installation).freezeLeader,
	},
}

// nothingHappens takes the place of an event that a failure does not need.
var nothingHappens = &fleetEvent{begin: func(*installation) error { return nil }}

func (in *installation) restartGateway(i int, signal os.Signal, mode string) error {
	if err := in.gateways[i].stop(signal); err != nil {
		return err
	}
	g, err := in.startGateway(in.gateways[i].name, object{"mode": mode})
	if err != nil {
		return err
	}
	in.gateways[i] = g
	return nil
}

func (in *installation) restartAll(mode string) error {
	for i := range in.gateways {
		if err := in.restartGateway(i, syscall.SIGTERM, mode); err != nil {
			return err
		}
	}
	return nil
}

func (in *installation) replaceInTurn() error {
	for i, old := range in.gateways {
		g, err := in.addGateway()
		if err != nil {
			return err
		}
		in.gateways[i] = g
		if err := old.stop(syscall.SIGTERM); err != nil {
			return err
		}
	}
	return nil
}

func (in *installation) replaceAtOnce() error {
	for _, old := range in.gateways {
		if err := old.stop(syscall.SIGTERM); err != nil {
			return err
		}
	}
	for i := range in.gateways {
		g, err := in.addGateway()
		if err != nil {
			return err
		}
		in.gateways[i] = g
	}
	return nil
}

func (in *installation) replaceKilled() error {
	old := in.gateways[0]
	if err := old.stop(os.Kill); err != nil {
		return err
	}
	g, err := in.addGateway()
	if err != nil {
		return err
	}
	in.gateways[0] = g
	if err := in.awaitStale(old.name); err != nil {
		return err
	}
	return in.operator.call("DELETE", "/points/"+old.name, nil, nil)
}

func (in *installation) reconnectAll() error {
	for _, g := range in.gateways {
		if in.links[g.name].cut {
			in.setCut(g.name, false)
		}
	}
	return in.awaitReconnection()
}

func (in *installation) awaitReconnection() error {
	err := in.awaitSynced()
	in.reconnectedAt = time.Now()
	return err
}

func (in *installation) freezeGateway() error {
	g := in.gateways[0]
	if err := g.freeze(); err != nil {
		return err
	}
	if err := errors.Join(in.awaitStale(g.name), g.thaw()); err != nil {
		return err
	}
	return in.awaitReconnection()
}

// changeLeader ends the leader, waits for the standby to take over, and starts the old leader as the new standby.
func (in *installation) changeLeader(signal os.Signal) error {
	old := in.controls[0]
	if err := old.stop(signal); err != nil {
		return err
	}
	if err := in.followStandby(); err != nil {
		return err
	}
	return in.startControlPlane(old)
}

// freezeLeader lets the leader continue only after the standby has taken over, so it wakes up as a deposed leader.
func (in *installation) freezeLeader() error {
	old := in.controls[0]
	if err := old.freeze(); err != nil {
		return err
	}
	return errors.Join(in.followStandby(), old.thaw())
}

// followStandby sends the operator and new gateways to the standby, and waits until it leads.
func (in *installation) followStandby() error {
	old, next := in.controls[0], in.controls[1]
	in.controls = []*controlPlane{next, old}
	in.operator.address = next.api
	for _, l := range in.links { // The relay is the load balancer through which pods join.
		l.api.redirect(next.api)
	}
	return in.awaitReconnection()
}
