package qsclient

import (
	"errors"
	"net/http"
)

// StatusOf returns the HTTP status in err. It returns 200 if err is nil, and 0 if there was no response.
func StatusOf(err error) int {
	var answer *Error
	switch {
	case err == nil:
		return http.StatusOK
	case errors.As(err, &answer):
		return answer.Status
	}
	return 0
}
