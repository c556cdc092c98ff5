package record

import (
	"encoding/binary"

	"andon/internal/gateway/calledtools"
	"andon/order"
)

// A row's activity is its agent session and the tools that its response called. Packed, it is the session, a count
// that is 1 for an incomplete list, and for each tool its name, a count that is 1 if it is unchecked, and the number
// and the names of the patterns that it matched. A row with none of these has no activity.

// usualActivity is how many bytes of activity every row may have. Larger ones share as much again for each row
// of their segment.
const usualActivity = 192

func (s *segment) activity(x *row) []byte { return s.ids[x.idAt+uint32(x.idLen):][:x.activityLen] }

func appendActivity(b []byte, session string, tools calledtools.List) []byte {
	if session == "" && len(tools.Calls) == 0 && !tools.Incomplete {
		return b
	}
	var cut bool
	b = appendText(b, session, &cut)
	b = append(b, flag(tools.Incomplete))
	for _, tool := range tools.Calls {
		b = appendText(b, tool.Name, &cut)
		b = append(b, flag(tool.Unchecked))
		b = appendTexts(b, tool.Matched, &cut)
	}
	return b
}

// packActivity returns the activity of a call in the memory of buf. If the segment has no room for all of it, it drops
// tools from the end, and last of all the session.
func (s *segment) packActivity(buf []byte, c *Call) []byte {
	session := c.Session
	tools := c.Tools
	room := max(usualActivity, usualActivity*cap(s.rows)-s.largeActivity)
	buf = appendActivity(buf[:0], session, tools)
	for len(buf) > room {
		if len(tools.Calls) == 0 {
			session = ""
		} else {
			tools = calledtools.List{Calls: tools.Calls[:len(tools.Calls)-1], Incomplete: true}
		}
		buf = appendActivity(buf[:0], session, tools)
	}
	if len(buf) > usualActivity {
		s.largeActivity += len(buf)
	}
	return buf
}

// sessionID returns the ID of a row's agent session, or nothing.
func (s *segment) sessionID(x *row) []byte {
	packed := s.activity(x)
	length, size := binary.Uvarint(packed)
	if size <= 0 || length > uint64(len(packed)-size) {
		return nil
	}
	return packed[size:][:length]
}

// readTools returns the tools that a row's response called.
func (s *segment) readTools(x *row) (tools calledtools.List) {
	r := billingReader{s.activity(x)}
	r.readText()
	tools.Incomplete = r.readCount() == 1
	for len(r.rest) > 0 && len(tools.Calls) < order.MaxCalledTools {
		tool := order.CalledTool{Name: valid(r.readText())}
		tool.Unchecked = r.readCount() == 1
		for range min(r.readCount(), maxNames) {
			tool.Matched = append(tool.Matched, valid(r.readText()))
		}
		tools.Calls = append(tools.Calls, tool)
	}
	return tools
}
