"""Checks that an MSK IAM token equals the one that AWS's signer creates from the same credentials at the same time."""

import base64
import sys
from datetime import datetime
from unittest.mock import patch
from urllib.parse import parse_qsl, urlparse

from aws_msk_iam_sasl_signer import MSKAuthTokenProvider


def parts(token: str) -> dict[str, str]:
    url = urlparse(base64.urlsafe_b64decode(token + "==").decode())
    # The user agent is not signed.
    return {**dict(parse_qsl(url.query)), "User-Agent": "", "url": url._replace(query="").geturl()}


region, *tokens = sys.argv[1:]
for ours in map(parts, tokens):
    with patch("botocore.auth.get_current_datetime", return_value=datetime.strptime(ours["X-Amz-Date"], "%Y%m%dT%H%M%SZ")):
        theirs = parts(MSKAuthTokenProvider.generate_auth_token(region)[0])
    assert ours == theirs, f"{ours}\n{theirs}"
