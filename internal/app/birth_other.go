//go:build !linux

package app

func birth(string) string { return "" }
