package gateway

import "bytes"

// tail holds the last 4 KiB of an answer that is too large for memory. All APIs report the
// usage there.
type tail []byte

const mostTail = 4 << 10

func (t *tail) add(b []byte) {
	b = b[max(0, len(b)-mostTail):]
	if over := len(*t) + len(b) - mostTail; over > 0 {
		*t = (*t)[:copy(*t, (*t)[over:])]
	}
	*t = append(*t, b...)
}

// ended reads the usage from the end of an answer. In a text of the answer, the quotes of
// these names would be escaped.
func (x *exchange) ended(t tail) {
	x.limits.pricing.onlyEnd = true
	for _, name := range [...]string{`"usage":`, `"usageMetadata":`, `"prompt_eval_count":`} {
		if i := bytes.LastIndex(t, []byte(name)); i >= 0 && x.wr.Usage(x.rt, append([]byte{'{'}, t[i:]...), &x.tally.usage) {
			x.tally.text.Clear() // No estimate is needed.
			return
		}
	}
}
