package anthropic

import (
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Troubled looks for an unusual stop reason, and for an error.
func (api) Troubled(data []byte) bool {
	return wire.HasUnusualFinish(data, `p_reason"`) || wire.HasString(data, `"error"`)
}

// Trouble reads a message, an event of one, or an error.
func (api) Trouble(_ wire.Route, data []byte) (t wire.Trouble) {
	s := scan.New(data)
	defer s.Free()
	var stop, category string
	var problem wire.ProviderError
	var member func(name []byte)
	member = func(name []byte) {
		switch string(name) {
		case "message", "delta", "stop_details":
			s.Members(member)
		case "stop_reason":
			stop = s.Word()
		case "category":
			category = s.Word()
		case "error":
			problem.Read(s)
		default:
			s.Skip()
		}
	}
	if s.Members(member); s.Err() != nil {
		return t
	}
	if wire.ClassifyFinish(stop) == wire.FinishDeclined {
		t.Refuse(category)
	}
	problem.AddFinish(stop)
	problem.AddTo(&t)
	return t
}
