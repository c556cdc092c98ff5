package words

import (
	"fmt"
	"math"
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

// Cost formats a computed amount of US dollars: $1,204.50, or $0.0042 if it is small.
func Cost(dollars float64) string {
	switch {
	case dollars > 0 && dollars < 0.0001:
		return "<$0.0001"
	case dollars > 0 && dollars < 0.1:
		return fmt.Sprintf("$%.4f", dollars)
	}
	cents := int64(math.Round(dollars * 100))
	return fmt.Sprintf("$%s.%02d", Number(cents/100), cents%100)
}

// Clamp formats the value of a clamp, which is an amount of dollars for session_spend.
func Clamp(name string, value float64) string {
	text := strconv.FormatFloat(value, 'f', -1, 64)
	if name == "session_spend" {
		return Dollars(text)
	}
	return text
}
