package demo_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m) }
