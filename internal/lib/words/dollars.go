package words

import (
	"strconv"
	"strings"
)

// Dollars formats a decimal amount of US dollars without rounding it: $50, $0.50 or $0.035.
func Dollars(amount string) string {
	if _, fraction, _ := strings.Cut(amount, "."); len(fraction) == 1 {
		amount += "0"
	}
	return "$" + amount
}

// Clamp formats the value of a clamp, which is an amount of dollars for session_spend.
func Clamp(name string, value float64) string {
	text := strconv.FormatFloat(value, 'f', -1, 64)
	if name == "session_spend" {
		return Dollars(text)
	}
	return text
}
