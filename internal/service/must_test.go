package service_test

import "github.com/surehook/surehook/internal/testkit/servicetest"

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
