package record

import "andon/internal/domain/effect"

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
	c := of.channel
	if c == 0 {
		return p.usualChannel
	}
	return effect.Channel{NoInspect: c&noInspect != 0, NoRewrite: c&noRewrite != 0, NoReroute: c&noReroute != 0, OwnFormat: c&ownFormat != 0}
}
