package wire

// Token counts of the providers for media. The model that answers is not known here, and
// models differ, so these are the values for most of their models.
var (
	// OpenAIRates: by squares of 512 pixels, after a picture was scaled down; for each page
	// its text and a picture; ten tokens per second.
	OpenAIRates = Rates{Page: 1500, Second: 10, Frame: 300, Picture: func(width, height int) int64 {
		if width <= 0 || height <= 0 {
			return 1445
		}
		width, height = fit(width, height, 2048, 768)
		if width == 1 && height == 1 {
			return 85
		}
		return 85 + 170*tiles(width, height, 512)
	}}

	// AnthropicRates: one token per 750 pixels, after a picture was scaled down to at most
	// 2,576 pixels on its longer side; for each page its text and a picture.
	AnthropicRates = Rates{Page: 3000, Second: 10, Frame: 300, Picture: func(width, height int) int64 {
		if width <= 0 || height <= 0 {
			return 1600
		}
		width, height = fit(width, height, 2576, 2576)
		return min(int64(width)*int64(height)/750+1, 4784)
	}}

	// GeminiRates: 258 tokens for a small picture, or for each square tile of a larger one.
	GeminiRates = Rates{Page: 560, Second: 32, Frame: 300, Picture: func(width, height int) int64 {
		switch {
		case width <= 0 || height <= 0:
			return 1120
		case width <= 384 && height <= 384:
			return 258
		}
		return min(258*tiles(width, height, min(max(min(width, height)*2/3, 256), 768)), 1<<13)
	}}
)

// tiles returns how many squares with this side length cover a picture.
func tiles(width, height, side int) int64 {
	return int64((width+side-1)/side) * int64((height+side-1)/side)
}

// fit scales a picture down, so that its longer and its shorter side are at most long and
// short.
func fit(width, height, long, short int) (int, int) {
	if most := max(width, height); most > long {
		width, height = width*long/most, height*long/most
	}
	if least := min(width, height); least > short {
		width, height = width*short/least, height*short/least
	}
	return max(width, 1), max(height, 1)
}
