package limit

// Ask is what a call requests from a bucket.
type Ask struct {
	N      int64
	AtMost bool   // N is an estimate: the call is admitted if Needs is left
	Least  int64  // the part of such an estimate that the call uses in any case
	Value  string // the value to count, if distinct values are counted
	Each   bool   // distinct values are counted; N is 1
	Last   bool   // do not wait for the next round; accept a smaller part
	Grows  bool   // the call raises its reservation later, with Grant.Widen or Grant.Extend
}

// findEnough returns how much of its gateway's part a call waits for, if it asks for n and the limit has left so much.
// That part approaches all that is left only over many rounds, so a call that can grow starts with most of it.
func (a Ask) findEnough(n, left int64) int64 {
	if a.Grows && n > left {
		return max(a.Least, left-left/8)
	}
	return min(n, left)
}

// Needs returns how much has to be left to admit a call whose amount is an estimate.
func (a Ask) Needs() int64 { return max(min(a.N, 1), a.Least) }

// PromptNeeds returns Ask.Least for a prompt with this many tokens. It is 0 for uncached input,
// because the provider may have all of the prompt in its cache.
func PromptNeeds(metric string, input int64) int64 {
	if metric == "input_tokens" || metric == "total_tokens" {
		return input
	}
	return 0
}
