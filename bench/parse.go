package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

// invocation is a valid command line.
type invocation struct {
	job
	json bool
}

// parse validates a command line. If that asks for help, parse prints it and returns flag.ErrHelp.
func parse(args []string, help io.Writer) (*invocation, error) {
	if len(args) == 0 {
		args = []string{"help"}
	}
	if !slices.Contains([]string{"help", "--help", "-help", "-h"}, args[0]) {
		c, err := findCommand(args[0])
		if err != nil {
			return nil, err
		}
		return c.parse(args[1:], help)
	}
	if len(args) > 1 {
		return parse([]string{args[1], "--help"}, help)
	}
	fmt.Fprint(help, commandList())
	return nil, flag.ErrHelp
}

func findCommand(name string) (command, error) {
	for _, c := range commands {
		if c.name == name {
			return c, nil
		}
	}
	list := strings.TrimSpace(commandList())
	if strings.HasPrefix(name, "-") {
		return command{}, fmt.Errorf("start with a command, not with the flag %s\n\n%s", name, list)
	}
	return command{}, fmt.Errorf("unknown command %q\n\n%s", name, list)
}

func (c command) parse(args []string, help io.Writer) (*invocation, error) {
	fs := flag.NewFlagSet(c.name, flag.ContinueOnError)
	fs.SetOutput(io.Discard) // the caller prints the error
	call := &invocation{job: c.define(fs)}
	if !c.streams {
		fs.BoolVar(&call.json, "json", false, "print one JSON object, with the figures of every run")
	}
	arguments, err := parseFlags(fs, args)
	if errors.Is(err, flag.ErrHelp) {
		return nil, errors.Join(err, c.writeHelp(help, fs))
	}
	if err == nil {
		err = c.checkCount(arguments)
	}
	if err == nil {
		err = call.check(arguments)
	}
	if err != nil {
		return nil, fmt.Errorf("%w\nSee '%s %s --help'", err, program, c.name)
	}
	return call, nil
}

// parseFlags returns the arguments that are not flags, which may come before, between or after them.
func parseFlags(fs *flag.FlagSet, args []string) (arguments []string, err error) {
	for {
		if err := fs.Parse(args); err != nil {
			return nil, err
		}
		if fs.NArg() == 0 {
			return arguments, nil
		}
		arguments = append(arguments, fs.Arg(0))
		args = fs.Args()[1:]
	}
}

// checkCount refuses the arguments beyond those that the command's usage line shows.
func (c command) checkCount(arguments []string) error {
	if c.scenarios != nil {
		return nil
	}
	allowed := len(strings.Fields(c.argument))
	if len(arguments) > allowed {
		return fmt.Errorf("unexpected argument %q", arguments[allowed])
	}
	return nil
}
