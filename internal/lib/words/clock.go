package words

import "time"

// DescribeClockDifference returns a phrase such as "10 min behind" or "41 s ahead of".
func DescribeClockDifference(ahead time.Duration) string {
	if ahead < 0 {
		return Span(-ahead) + " behind"
	}
	return Span(ahead) + " ahead of"
}
