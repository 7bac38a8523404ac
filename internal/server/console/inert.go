package console

import (
	"html/template"
	"reflect"
	"text/template/parse"

	"github.com/surehook/surehook/internal/core/usertext"
)

// inert makes control and invisible characters visible.
func inert(s string) string { return usertext.Reveal(s) }

// exactText is a form value that must be submitted back unchanged. Templates mark it
// with exact. It is still escaped as HTML.
type exactText string

// inertValue applies inert to a value that a template prints.
func inertValue(value any) any {
	switch value.(type) {
	case exactText, template.HTML:
		return value
	}
	if v := reflect.Indirect(reflect.ValueOf(value)); v.Kind() == reflect.String {
		return inert(v.String())
	}
	return value
}

// makeInert appends inert to every action that prints, the way html/template appends its
// escapers. A template therefore cannot forget it.
func makeInert(t *template.Template) {
	for _, defined := range t.Templates() {
		if defined.Tree != nil {
			appendInert(defined.Tree.Root)
		}
	}
}

func appendInert(list *parse.ListNode) {
	if list == nil {
		return
	}
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.ActionNode:
			if len(n.Pipe.Decl) == 0 { // an assignment prints nothing
				command := &parse.CommandNode{NodeType: parse.NodeCommand, Args: []parse.Node{parse.NewIdentifier("inert").SetPos(n.Pos)}}
				n.Pipe.Cmds = append(n.Pipe.Cmds, command)
			}
		case *parse.IfNode:
			appendInertToBranch(&n.BranchNode)
		case *parse.RangeNode:
			appendInertToBranch(&n.BranchNode)
		case *parse.WithNode:
			appendInertToBranch(&n.BranchNode)
		}
	}
}

func appendInertToBranch(branch *parse.BranchNode) {
	appendInert(branch.List)
	appendInert(branch.ElseList)
}
