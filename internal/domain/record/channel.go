package record

import (
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/wire/hook"
	"andon/order"
)

// Channel is an effect.Channel without its name, in four bits. The request history stores its values.
type Channel uint8

const (
	noInspect Channel = 1 << iota
	noRewrite
	noReroute
	ownFormat
)

// PackChannel returns a channel as a record stores it.
func PackChannel(c effect.Channel) Channel {
	bit := func(isSet bool, value Channel) Channel { return Channel(flag(isSet)) * value }
	return bit(c.NoInspect, noInspect) | bit(c.NoRewrite, noRewrite) | bit(c.NoReroute, noReroute) | bit(c.OwnFormat, ownFormat)
}

// channelOf returns the channel on which a profile's calls arrived. Earlier releases recorded none, so their calls count
// as those of the gateway's most capable endpoint.
func (p *plan) channelOf(of *profile) effect.Channel {
	if of.hook == string(hook.Anthropic) {
		return effect.ChannelAt(order.NewAnthropicHooks(of.req.Org))
	}
	if of.hook != "" {
		return p.agentChannel
	}
	c := of.channel
	if c == 0 {
		return p.usualChannel
	}
	return effect.Channel{NoInspect: c&noInspect != 0, NoRewrite: c&noRewrite != 0, NoReroute: c&noReroute != 0, OwnFormat: c&ownFormat != 0}
}

// judgeCheck returns the effect of a verdict on a check from an agent's hook. A check stays reached when a stage of a
// restoration lets it pass, because forecasts take the requests that are no longer reached for the stage's traffic.
func (w *worker) judgeCheck(v *correction.Verdict) impact {
	rules := len(v.Refused) + len(v.Strips) + len(v.Guards) + len(v.Filters) + len(v.Acknowledge) +
		len(v.Limits) + len(v.Clamps) + len(v.Sessions) + len(v.Pins) + len(v.Instructions) + len(v.Returned)
	w.channel.RemoveSkipped(v)
	switch {
	case !v.Allowed(), len(v.Strips) > 0:
		return refused
	case len(v.Filters) > 0:
		return undecided
	case rules > 0:
		return reached
	}
	return none
}
