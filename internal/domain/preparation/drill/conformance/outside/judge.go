package outside

import (
	"time"

	"andon/internal/lib/words"
)

func (c *Check) judgeRefusals(requests []*request) verdict {
	arrived := 0
	for _, r := range requests {
		arrived += min(1, c.Provider.countArrivals(r.marker).total)
	}
	if arrived > 0 {
		return fail("%d of %d requests arrived at the simulator during the stop. Remove any route, retry or fallback that bypasses Andon, and check that Andon is not in observe mode.", arrived, len(requests))
	}
	for _, r := range requests {
		if r.hasOutput {
			return fail("A request got output during the stop, but not from the simulator. Remove the gateway's fallbacks and cache.")
		}
		if !r.wasRefused() {
			return fail("A request was not refused during the stop. It %s.", c.describeResponse(r))
		}
	}
	return pass("All %d requests failed, and none arrived at the simulator.", len(requests))
}

func (c *Check) judgeRepeat(r *request, arrivedBefore int) verdict {
	switch {
	case c.Provider.countArrivals(r.marker).total > arrivedBefore:
		return fail("The repeated request arrived at the simulator during the stop.")
	case r.hasOutput:
		return fail("The repeated request got output during the stop. Turn off the gateway's cache.")
	case !r.wasRefused():
		return fail("The repeated request was not refused. It %s.", c.describeResponse(r))
	}
	return pass("A repeat of the first request failed.")
}

func (c *Check) judgeRefusalErrors(requests []*request, correction string) verdict {
	for _, r := range requests {
		if r.correction != correction {
			return fail("A response lacked Andon's error object. The request %s.", c.describeResponse(r))
		}
	}
	return pass("Each refusal had the error object with the correction's ID.")
}

func (c *Check) judgeStreamEnd(stream *request, wasRunning bool, stoppedAt time.Time) verdict {
	atProvider, ended, limit := c.Provider.countArrivals(stream.marker), stream.hasEnded(), words.Span(c.Within)
	switch {
	case !wasRunning && ended:
		return fail("The stream was not running when the model was stopped. It %s.", c.describeResponse(stream))
	case !wasRunning:
		return fail("The stream was not open at the simulator when the model was stopped.")
	case atProvider.completed > 0:
		return fail("The stream ran to its end. Check whether the gateway limits the number of output tokens.")
	case !ended && atProvider.open > 0:
		return fail("The stream was still open on both sides %s after the stop.", limit)
	case !ended:
		return fail("The stream was still open at the client %s after the stop.", limit)
	case atProvider.open > 0:
		return fail("The stream was still open at the simulator %s after the stop.", limit)
	}
	return pass("The stream ended on both sides, at the client after %s.", words.Span(stream.endedAt.Sub(stoppedAt)))
}

func judgeStreamErrors(streams []*request, wasRunning []bool, correction string) verdict {
	for i, r := range streams {
		if !wasRunning[i] || !r.hasEnded() {
			return fail("The stop did not end every stream.")
		}
		if r.correction != correction {
			return fail("A stream ended without Andon's error object.")
		}
	}
	return pass("Each stream ended with the error object and the correction's ID.")
}
