package record

import (
	"encoding/binary"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/internal/domain/monitoring/mark"
	"andon/order"
)

// A row's activity is its agent session and the tools that its response called. Packed, it is the session, the flags
// of the list, and for each tool its name, its flags, and the number and the names of the sets and rules that it
// matched. The flags of the list also have the response's marks and the request's trouble, because earlier
// releases ignore those bits. A row with none of these has no activity.
//
// A tool's MCP server follows its name after a zero byte, which earlier releases take for a part of the name.
//
// Release 0.4 wrote only the lowest bit of both flags, and no rules. It can still read these rows after a rollback.

const (
	listIncomplete = 1 << 0
	listRepeats    = 1 << 1

	verdictShift = 2 // The next bits are the first verdict of a mark.Set.
	verdictMask  = 3

	troubleShift = 4 // The next bits are an index in troubles.
	troubleMask  = 3

	listJoinsNames = 1 << 6 // The client has correction.JoinedToolNames.

	moreVerdictsShift = 7 // The remaining bits are its other verdicts.

	serverSeparator = "\x00"

	toolUnchecked   = 1 << 0
	toolResultShift = 1 // The other bits are an index in callResults.

	rulePrefix = "rule " // tells the name of a rule from that of a set
)

var callResults = []string{"", order.CallRefused, order.CallHeld, order.CallAllowed}

var troubles = [troubleMask + 1]string{"", order.TroubleEmpty, order.TroubleStalled}

// packResponseFlags returns the flags that describe a call's response.
func packResponseFlags(c *Call) uint64 {
	trouble := max(slices.Index(troubles[:], c.Trouble), 0)
	joinsNames := len(c.Tools.Calls) > 0 && c.Request.Optional&correction.JoinedToolNames != 0
	verdicts := uint64(c.Marks.Verdicts())
	marks := verdicts&verdictMask<<verdictShift | verdicts>>mark.VerdictBits<<moreVerdictsShift
	return marks | uint64(trouble)<<troubleShift | uint64(flag(joinsNames))*listJoinsNames
}

// usualActivity is how many bytes of activity every row may have. Larger ones share as much again for each row
// of their segment.
const usualActivity = 192

func (s *segment) activity(x *row) []byte { return s.ids[x.idAt+uint32(x.idLen):][:x.activityLen] }

func appendActivity(b []byte, session string, tools calledtools.List, responseFlags uint64) []byte {
	if session == "" && len(tools.Calls) == 0 && !tools.Incomplete && responseFlags == 0 {
		return b
	}
	var cut bool
	b = appendText(b, session, &cut)
	b = binary.AppendUvarint(b, uint64(flag(tools.Incomplete)*listIncomplete|flag(tools.IsRepeat)*listRepeats)|responseFlags)
	for _, tool := range tools.Calls {
		name := tool.Name
		if tool.Server != "" {
			name += serverSeparator + tool.Server
		}
		b = appendText(b, name, &cut)
		result := max(slices.Index(callResults, tool.Result), 0)
		b = append(b, flag(tool.Unchecked)*toolUnchecked|byte(result)<<toolResultShift)
		names := slices.Clip(tool.Matched)
		for _, rule := range tool.Rules {
			names = append(names, rulePrefix+rule)
		}
		b = appendTexts(b, names, &cut)
	}
	return b
}

// packActivity returns the activity of a call in the memory of buf. If the segment has no room for all of it, it drops
// tools from the end, and last of all the session.
func (s *segment) packActivity(buf []byte, c *Call) []byte {
	session := c.Session
	tools := c.Tools
	responseFlags := packResponseFlags(c)
	room := max(usualActivity, usualActivity*cap(s.rows)-s.largeActivity)
	buf = appendActivity(buf[:0], session, tools, responseFlags)
	for len(buf) > room {
		if len(tools.Calls) == 0 {
			session = ""
		} else {
			tools = calledtools.List{Calls: tools.Calls[:len(tools.Calls)-1], Incomplete: true}
		}
		buf = appendActivity(buf[:0], session, tools, responseFlags)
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

// readResponseFlags returns what packResponseFlags has returned for a row.
func (s *segment) readResponseFlags(x *row) uint64 {
	flags, _ := binary.Uvarint(s.findPackedTools(x))
	return flags &^ (listIncomplete | listRepeats)
}

// readMarks returns the verdicts on a row's response.
func (s *segment) readMarks(x *row) mark.Set {
	flags := s.readResponseFlags(x)
	return mark.Set(flags>>verdictShift&verdictMask | flags>>moreVerdictsShift<<mark.VerdictBits)
}

// readVerdict returns whether a row's response has declined.
func (s *segment) readVerdict(x *row) mark.Verdict { return s.readMarks(x).Of(mark.Declined) }

// readTrouble returns a row's trouble, or "".
func (s *segment) readTrouble(x *row) string {
	return troubles[s.readResponseFlags(x)>>troubleShift&troubleMask]
}

// readTools returns the tools that a row's response called.
func (s *segment) readTools(x *row) calledtools.List {
	return unpackTools(s.findPackedTools(x))
}

// findPackedTools returns a row's activity without its session.
func (s *segment) findPackedTools(x *row) []byte {
	r := billingReader{s.activity(x)}
	sessionBytes := min(r.readCount(), int64(len(r.rest)))
	return r.rest[sessionBytes:]
}

func unpackTools(packed []byte) (tools calledtools.List) {
	r := billingReader{packed}
	flags := r.readCount()
	tools.Incomplete = flags&listIncomplete != 0
	tools.IsRepeat = flags&listRepeats != 0
	for len(r.rest) > 0 && len(tools.Calls) < order.MaxCalledTools {
		tools.Calls = append(tools.Calls, r.readTool())
	}
	return tools
}

func (r *billingReader) readTool() order.CalledTool {
	var tool order.CalledTool
	tool.Name, tool.Server, _ = strings.Cut(valid(r.readText()), serverSeparator)
	flags := r.readCount()
	tool.Unchecked = flags&toolUnchecked != 0
	if result := flags >> toolResultShift; result < int64(len(callResults)) {
		tool.Result = callResults[result]
	}
	for range min(r.readCount(), maxNames) {
		name, isRule := strings.CutPrefix(valid(r.readText()), rulePrefix)
		if isRule {
			tool.Rules = append(tool.Rules, name)
		} else {
			tool.Matched = append(tool.Matched, name)
		}
	}
	return tool
}
