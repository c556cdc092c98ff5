package trait

import (
	"slices"

	"andon/internal/domain/monitoring/likeness"
	responsemark "andon/internal/domain/monitoring/mark"
	"andon/order"
)

// maxResponsesPerMinute limits the checked responses that are reported for one caller.
const maxResponsesPerMinute = 30

// describeResponse returns what the control plane needs to find campaigns that the model declines, or nil if the
// request is not reported. That choice ignores the verdict, so rates stay true. The caller's shard must be locked.
func (c *caller) describeResponse(call *queuedCall, verdict responsemark.Verdict) *order.CheckedResponse {
	if verdict == responsemark.Unchecked {
		return nil
	}
	minute := int32(call.End.UnixMilli() / minuteMillis)
	if minute != c.responseMinute {
		c.responseMinute = minute
		c.responses = 0
	}
	if c.responses == maxResponsesPerMinute {
		return nil
	}
	c.responses++
	marks := call.Prompt.marks
	if len(marks) > order.MaxSenderMarks {
		const half = order.MaxSenderMarks / 2
		marks = slices.Concat(marks[:half], marks[len(marks)-half:])
	}
	return &order.CheckedResponse{MarkKey: call.Prompt.key, Marks: likeness.Join(marks), IsDeclined: verdict == responsemark.Present}
}
