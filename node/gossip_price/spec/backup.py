"""The `backup` section of the PriceNetwork spec."""

from __future__ import annotations

from typing import Annotated, Final, Self

from pydantic import AfterValidator, Field, StrictInt, StrictStr, model_validator

from gossip_price.parsing.fields import Name
from gossip_price.parsing.problems import make_hidden_error
from gossip_price.parsing.schedule import check_schedule
from gossip_price.spec.pods import PodPart, Storage

#: The directory in which a backup pod mounts the volume of dumps.
DUMPS_PATH: Final = "/backups"
NEEDS_MANAGED: Final = (
    "backup requires postgres.managed; back up an external database with its own tools, and a"
    " CloudNativePG Cluster with a ScheduledBackup"
)
ONE_VOLUME: Final = "set either storage or claimName, not both"


class BackupPart(PodPart):
    """Scheduled dumps of the managed database."""

    schedule: Annotated[StrictStr, Field(max_length=100), AfterValidator(check_schedule)] = Field(
        description="When to dump the database, in UTC and in the cron format of a CronJob, such"
        " as `0 3 * * *` or `@daily`."
    )
    keep: Annotated[StrictInt, Field(ge=1, le=1000)] = Field(
        default=7,
        description="Number of dumps to keep. Older ones are deleted after a new one is verified.",
    )
    storage: Storage | None = Field(
        default=None,
        description="Persistent volume for the dumps, which is kept under every `deletionPolicy`."
        " Defaults to the size and StorageClass of the database's volume.",
    )
    claim_name: Name | None = Field(
        default=None,
        description="Name of an existing PersistentVolumeClaim to use instead of `storage`.",
    )

    @model_validator(mode="after")
    def _check_volume(self) -> Self:
        if self.storage is not None and self.claim_name is not None:
            raise make_hidden_error(ONE_VOLUME, is_sentence=True)
        return self
