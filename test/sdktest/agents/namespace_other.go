//go:build !linux

package main

import (
	"errors"
	"os/exec"
)

func isolate(*exec.Cmd) error { return notHere{"network namespaces are a feature of Linux"} }

func settle() error { return errors.New("network namespaces are a feature of Linux") }
