//go:build !race

package testx

const hasRaceDetector = false
