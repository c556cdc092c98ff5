package words

// NoneOf starts a sentence with "None of the 3 requests", or with "No request" if there are fewer than two.
func NoneOf(count int64, noun string) string {
	if count < 2 {
		return "No " + noun
	}
	return "None of the " + Plural(count, noun)
}
