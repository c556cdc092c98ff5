//go:build static

package main

func init() { needsBundledRoots = true }
