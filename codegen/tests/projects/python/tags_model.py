"""An application's type for `tags/event.json`. It rejects negative cents, and has a model that the schema lacks."""

from typing import Annotated, Literal

from pydantic import BaseModel, Field


class Placed(BaseModel):
    kind: Literal["placed"] = "placed"
    cents: int = Field(ge=0)
    coupon: str | None = None


class Lost(BaseModel):
    kind: Literal["lost"] = "lost"


Event = Annotated[Placed | Lost, Field(discriminator="kind")]
